namespace Barnabas.Simulation.Schedules;

/// <summary>The events that a campaign with schedules must cover. Stateless.</summary>
internal static class ScheduleEvents
{
    public const string Released = "released",
        Cancelled = "cancelled",
        Aborted = "aborted",
        Committed = "held record committed",
        Checked = "checked",
        ParkedUnresolved = "parked after the last check",
        ParkedRefused = "parked after a refusal",
        Unparked = "parked record committed",
        Carried = "carried",
        Trimmed = "trimmed",
        Horizon = "horizon",
        Resent = "release completed by another leader",
        BudgetFull = "budget full",
        DelayChanged = "default delay changed",
        ClockSkew = "clock skew",
        ClockJump = "large clock jump",
        TooLarge = "too large for the target";

    /// <summary>All events.</summary>
    public static string[] All =>
        [
            Released,
            Cancelled,
            Aborted,
            Committed,
            Checked,
            ParkedUnresolved,
            ParkedRefused,
            Unparked,
            Carried,
            Trimmed,
            Horizon,
            Resent,
            BudgetFull,
            DelayChanged,
            ClockSkew,
            ClockJump,
            TooLarge,
        ];
}
