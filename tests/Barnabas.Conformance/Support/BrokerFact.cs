using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>A fact about the broker under test. Skipped, with the reason, if a prerequisite is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrokerFactAttribute : FactAttribute
{
    public BrokerFactAttribute(params Need[] needs) => Skip = Target.GetSkipReason(needs);
}

/// <summary>A theory about the broker under test. Skipped, with the reason, if a prerequisite is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class BrokerTheoryAttribute : TheoryAttribute
{
    public BrokerTheoryAttribute(params Need[] needs) => Skip = Target.GetSkipReason(needs);
}

/// <summary>A fact about the barnabas executable. Skipped when the target is Kafka or a prerequisite is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramFactAttribute : FactAttribute
{
    public ProgramFactAttribute(params Need[] needs) => Skip = Target.GetProgramSkipReason(needs);
}

/// <summary>A theory about the barnabas executable. Skipped when the target is Kafka or a prerequisite is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class ProgramTheoryAttribute : TheoryAttribute
{
    public ProgramTheoryAttribute(params Need[] needs) => Skip = Target.GetProgramSkipReason(needs);
}
