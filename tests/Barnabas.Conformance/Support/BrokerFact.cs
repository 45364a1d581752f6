using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>A fact about the broker under test. Skipped, with the reason, if a prerequisite is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrokerFactAttribute : FactAttribute
{
    private readonly Need[] needs;

    public BrokerFactAttribute(params Need[] needs) => Skip = Target.GetSkipReason(this.needs = needs, []);

    /// <summary>The APIs that the broker must advertise. The test is skipped otherwise.</summary>
    public Api[] Apis
    {
        get;
        set => Skip = Target.GetSkipReason(needs, field = value);
    } = [];
}

/// <summary>A theory about the broker under test. Skipped, with the reason, if a prerequisite is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrokerTheoryAttribute : TheoryAttribute
{
    private readonly Need[] needs;

    public BrokerTheoryAttribute(params Need[] needs) => Skip = Target.GetSkipReason(this.needs = needs, []);

    /// <summary>The APIs that the broker must advertise. The test is skipped otherwise.</summary>
    public Api[] Apis
    {
        get;
        set => Skip = Target.GetSkipReason(needs, field = value);
    } = [];
}

/// <summary>A fact about the barnabas executable. Skipped when the target is Kafka.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute(params Api[] apis) => Skip = Target.GetProgramSkipReason(apis);
}

/// <summary>A theory about the barnabas executable. Skipped when the target is Kafka.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramTheoryAttribute : TheoryAttribute
{
    public ProgramTheoryAttribute(params Api[] apis) => Skip = Target.GetProgramSkipReason(apis);
}
