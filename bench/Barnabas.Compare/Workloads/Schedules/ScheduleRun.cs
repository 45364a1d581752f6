using Barnabas.Protocol.Schedules;

namespace Barnabas.Compare.Workloads.Schedules;

/// <summary>The topics and the clock of the schedule scenarios. Stateless.</summary>
internal static class ScheduleRun
{
    public const string Schedule = "orders.later",
        Target = "orders";
    public const int Partitions = 1;

    /// <summary>The wall clock, which the broker shares, in Unix milliseconds with a fraction.</summary>
    public static double NowMs => (DateTime.UtcNow - DateTime.UnixEpoch).TotalMilliseconds;

    public static void SleepUntil(double timeMs) => Wait.For((timeMs - NowMs) / 1000);

    /// <summary>Creates the schedule topic and its target.</summary>
    public static void CreateTopics(int port)
    {
        using var client = new LoadClient(port);
        client.CreateTopic(Target, Partitions);
        client.CreateTopic(Schedule, Partitions, (ScheduleSettings.TargetKey, Target));
    }
}
