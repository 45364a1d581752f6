namespace Barnabas.Conformance.Support;

/// <summary>Creates the broker settings for the timing of consumer, share and streams groups. Stateless.</summary>
internal static class GroupTimings
{
    /// <summary>Gives all three types this heartbeat interval and session timeout, and lets them assign immediately.</summary>
    public static Dictionary<string, string> Create(int heartbeatMs, int sessionMs) =>
        new[] { "consumer", "share", "streams" }
            .SelectMany(type => new Dictionary<string, string>
            {
                [$"group.{type}.heartbeat.interval.ms"] = $"{heartbeatMs}",
                [$"group.{type}.min.heartbeat.interval.ms"] = $"{heartbeatMs}",
                [$"group.{type}.session.timeout.ms"] = $"{sessionMs}",
                [$"group.{type}.min.session.timeout.ms"] = $"{heartbeatMs * 2}",
                [$"group.{type}.max.session.timeout.ms"] = $"{sessionMs}",
                [$"group.{type}.assignment.interval.ms"] = "0",
            })
            .ToDictionary();
}
