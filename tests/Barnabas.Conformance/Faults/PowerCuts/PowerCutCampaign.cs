using System.Globalization;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Faults.PowerCuts;

/// <summary>The size of the campaign of power cuts. Stateless.</summary>
internal static class PowerCutCampaign
{
    public const string Variable = "BARNABAS_POWER_CUTS";

    /// <summary>The number of rounds for each cluster size, or 0 if only the short tests run.</summary>
    public static int Rounds => int.Parse(Environment.GetEnvironmentVariable(Variable) ?? "0", CultureInfo.InvariantCulture);
}

/// <summary>A theory that cuts the power of ext4 and XFS. Skipped, with the reason, if that is not possible.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class PowerCutTheoryAttribute : TheoryAttribute
{
    public PowerCutTheoryAttribute() =>
        Skip = Target.GetProgramSkipReason([Need.Linux, Need.Root, Need.Xfs]) ?? LoopFileSystem.SkipReason ?? LoopFileSystem.XfsSkipReason;

    /// <summary>Whether the theory runs only in a campaign.</summary>
    public bool IsCampaign
    {
        get;
        set
        {
            field = value;
            if (value && PowerCutCampaign.Rounds == 0)
            {
                Skip ??= $"is part of the campaign of power cuts: ./test --long, or {PowerCutCampaign.Variable}=ROUNDS ./test --full";
            }
        }
    }
}
