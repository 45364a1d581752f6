using Barnabas.Protocol.Schedules;

namespace Barnabas.Bench.Schedules;

/// <summary>The broker, the data directory and the options of one scenario. Owned by the benchmark.</summary>
internal sealed class ScheduleRun : IDisposable
{
    public const string Schedule = "orders.later",
        Target = "orders";

    private readonly string _folder = Directory.CreateTempSubdirectory("barnabas-schedule-").FullName;
    private readonly double _scale;
    private readonly string _settings;
    private BenchBroker? _broker;

    public ScheduleRun(double scale, int partitions, string settings) => (_scale, Partitions, _settings) = (scale, partitions, settings);

    /// <summary>The wall clock, which the broker shares, in Unix milliseconds with a fraction.</summary>
    public static double NowMs => (DateTime.UtcNow - DateTime.UnixEpoch).TotalMilliseconds;

    public BenchBroker Broker => _broker ?? throw new InvalidOperationException("the broker is not running");

    public int Partitions { get; }

    private string Data => Path.Combine(_folder, "data");

    public static void SleepUntil(double timeMs) => Thread.Sleep((int)Math.Max(0, Math.Ceiling(timeMs - NowMs)));

    public int Scale(int fullSize) => (int)Math.Max(1, fullSize * _scale);

    /// <summary>Starts the broker on the data directory.</summary>
    public void Start() => _broker = new BenchBroker(Data, _settings);

    /// <summary>Starts the broker, and creates the schedule topic and its target.</summary>
    public void StartWithSchedule()
    {
        Start();
        using var client = new LoadClient(Broker.Port);
        client.CreateTopic(Target, Partitions);
        client.CreateTopic(Schedule, Partitions, (ScheduleSettings.TargetKey, Target));
    }

    /// <summary>Ends the broker with SIGKILL, unless it has exited.</summary>
    public void Kill()
    {
        _broker?.Dispose();
        _broker = null;
    }

    /// <summary>Ends the broker, and deletes its data.</summary>
    public void Reset()
    {
        Kill();
        if (Directory.Exists(Data))
        {
            Directory.Delete(Data, recursive: true);
        }
    }

    public void Dispose()
    {
        Kill();
        Directory.Delete(_folder, recursive: true);
    }
}
