namespace Barnabas.Shared;

/// <summary>A fact that is skipped, with the reason, if one of its needs is not met.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PeerFactAttribute : FactAttribute
{
    /// <summary>Checks <paramref name="needs"/> during test discovery.</summary>
    public PeerFactAttribute(params Need[] needs) => Skip = Needs.GetSkipReason(needs);
}

/// <summary>A theory that is skipped, with the reason, if one of its needs is not met.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class PeerTheoryAttribute : TheoryAttribute
{
    /// <summary>Checks <paramref name="needs"/> during test discovery.</summary>
    public PeerTheoryAttribute(params Need[] needs) => Skip = Needs.GetSkipReason(needs);
}
