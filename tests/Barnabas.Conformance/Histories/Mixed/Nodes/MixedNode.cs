using System.Globalization;
using System.Text.RegularExpressions;
using Barnabas.Base.Failures;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Histories.Mixed.Nodes;

/// <summary>
/// One node through all its restarts. It samples the process every second, and fails the run if the process exits without an injected
/// cause. One thread stops and starts it; any thread may read its figures.
/// </summary>
internal sealed partial class MixedNode : IDisposable
{
    /// <summary>The descriptors that an idle node may have beyond its first sample: its limit of segments, and its peers.</summary>
    private const int IdleDescriptorAllowance = 60;

    /// <summary>About three times what the clients, the peers and the background jobs need.</summary>
    private const int MaxDescriptors = 500;

    private const int PrintedLogLines = 60;

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Polling.Limit };

    private readonly Lock _lock = new();
    private readonly List<ProcessUsage> _lifetimes = [];
    private readonly RunMonitor _monitor;
    private readonly Timer _sampler;
    private readonly int _httpPort;
    private readonly string _logFile;
    private bool _isRunning;

    public MixedNode(string name, int id, BrokerProcess broker, int httpPort, RunMonitor monitor)
    {
        (Name, Id, Broker, _httpPort, _monitor) = (name, id, broker, httpPort, monitor);
        _logFile = $"{broker.DataFolder}.txt";
        BeginLifetime();
        _sampler = new Timer(_ => Sample(), null, 1_000, 1_000);
    }

    public string Name { get; }

    public int Id { get; }

    public BrokerProcess Broker { get; }

    public string[] LogDirectories => GetLogDirectories(Broker.DataFolder);

    /// <summary>The bytes that the current process has read from the disk.</summary>
    public long DiskReadBytes => ProcessUsage.ReadField($"/proc/{Broker.Process.Id}/io", "read_bytes");

    public static string[] GetLogDirectories(string dataFolder) => [Path.Combine(dataFolder, "a"), Path.Combine(dataFolder, "b")];

    /// <summary>Permits the process to exit. Its counters end with it, so they are checked first.</summary>
    public void ExpectExit()
    {
        AssertHealthy();
        lock (_lock)
        {
            Sample();
            _isRunning = false;
        }
    }

    /// <summary>Ends the process with SIGTERM or SIGKILL.</summary>
    public void Stop(bool isClean)
    {
        ExpectExit();
        if (isClean)
        {
            var code = Broker.Terminate();
            Assert.True(code == 0, $"{Name} exited with {code} after SIGTERM");
        }
        else
        {
            Broker.Kill();
        }
    }

    public void Start()
    {
        SaveLog();
        Broker.Start();
        BeginLifetime();
    }

    /// <summary>Returns the sum of each metric over its labels. Fails if the metrics report a failure.</summary>
    public Dictionary<string, double> AssertHealthy()
    {
        Sample();
        _monitor.ThrowIfFailed();
        using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{_httpPort}/metrics");
        request.Headers.ConnectionClose = true;
        using var response = Http.Send(request).EnsureSuccessStatusCode();
        using var page = new StreamReader(response.Content.ReadAsStream());
        AssertTieringFailedOnlyInOutages();
        var metrics = page.ReadToEnd()
            .Split('\n')
            .Where(line => line.Length > 0 && line[0] != '#')
            // This counter includes the permitted outages.
            .Where(line => !line.StartsWith("barnabas_contained_failures_total{kind=\"tiering\"", StringComparison.Ordinal))
            .GroupBy(line => line[..line.IndexOfAny(['{', ' '])], line => line[line.LastIndexOf(' ')..])
            .ToDictionary(values => values.Key, values => values.Sum(value => double.Parse(value, CultureInfo.InvariantCulture)));
        foreach (var name in (string[])["barnabas_contained_failures_total", "kafka_log_logmanager_offlinelogdirectorycount"])
        {
            Assert.True(metrics[name] == 0, $"{name} of {Name} is {metrics[name]}");
        }

        Assert.True(metrics.GetValueOrDefault("barnabas_mirror_failed") == 0, $"a mirror topic of {Name} has failed");
        return metrics;
    }

    /// <summary>Waits until the idle node has closed the descriptors of a round. The limit is the same after every round.</summary>
    public void AssertDescriptorsReleased()
    {
        var usage = _lifetimes[^1];
        var limit = usage.FirstDescriptors + IdleDescriptorAllowance;
        try
        {
            _monitor.Until(() =>
            {
                Sample();
                return usage.Descriptors <= limit;
            });
        }
        catch (TimeoutException)
        {
            Assert.Fail($"the idle {Name} has {usage.Descriptors} descriptors, but the limit is {limit}:\n{usage.DescribeDescriptors()}");
        }
    }

    public string DescribeUsage() => $"{Name} {_lifetimes[^1].ResidentMiB} MiB, {_lifetimes[^1].Descriptors} descriptors";

    public string DescribeLifetimes() => string.Join('\n', _lifetimes.Select(usage => $"  {Name}, {usage}"));

    /// <summary>Appends the output of the current process to the node's log file, and returns the end of that file.</summary>
    public string SaveLog()
    {
        File.AppendAllText(_logFile, $"--- process {_lifetimes.Count}\n{Broker.Process.Output}{Broker.Process.Errors}");
        return string.Join('\n', File.ReadLines(_logFile).TakeLast(PrintedLogLines));
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _isRunning = false;
        }

        _sampler.Dispose();
        Broker.Dispose();
    }

    [GeneratedRegex(@"failure: tiered storage: (.+?) failed, and the broker retries[^:]*: (?:TieredStorageException: )?(.*)")]
    private static partial Regex LoggedTieringFailure();

    // The error codes are those of a partition whose leader or followers are down, paused or changing.
    [GeneratedRegex(
        @"\Acannot (read|write to) __remote_log_metadata-\d+: (LEADER_NOT_AVAILABLE|NOT_LEADER_OR_FOLLOWER|(FENCED|UNKNOWN)_LEADER_EPOCH"
            + @"|OFFSET_NOT_AVAILABLE|NOT_ENOUGH_REPLICAS(_AFTER_APPEND)?|REQUEST_TIMED_OUT|NETWORK_EXCEPTION)( at offset \d+)?\z"
    )]
    private static partial Regex MetadataTopicOutage();

    /// <summary>
    /// The faults cause outages of the metadata topic, which tiered storage reports. The log has the first cause of every failure, also of
    /// a resolved one. The statistics have the latest cause of every unresolved failure, also of one that is not logged as an error.
    /// </summary>
    private void AssertTieringFailedOnlyInOutages()
    {
        using var client = new WireClient(Broker.Port);
        var unresolved = client
            .Call<DescribeStatisticsResponse>(new DescribeStatisticsRequest { Kind = (sbyte)StatisticsKind.Failures }, 0)
            .Failures.Where(failure => failure.Kind == (sbyte)FailureKind.Tiering)
            .Select(failure => (failure.Subject, Cause: failure.Message));

        // The last line of the log may be incomplete.
        var logged = ((string[])[Broker.Process.Output, Broker.Process.Errors])
            .SelectMany(log => LoggedTieringFailure().Matches(log[..(log.LastIndexOf('\n') + 1)]))
            .Select(match => (Subject: match.Groups[1].Value, Cause: match.Groups[2].Value));
        foreach (var (subject, cause) in logged.Concat(unresolved))
        {
            Assert.True(MetadataTopicOutage().IsMatch(cause), $"tiered storage of {Name} has failed while {subject}: {cause}");
        }
    }

    private void BeginLifetime()
    {
        lock (_lock)
        {
            _lifetimes.Add(new ProcessUsage(Broker.Process.Id, _monitor.Seconds));
            _isRunning = true;
            Sample();
        }
    }

    private void Sample()
    {
        lock (_lock)
        {
            if (!_isRunning)
            {
                return;
            }

            try
            {
                Assert.False(Broker.Process.HasExited, $"{Name} exited without an injected cause");
                var usage = _lifetimes[^1];
                usage.Sample(_monitor.Seconds);
                Assert.True(usage.Descriptors <= MaxDescriptors, $"{Name} has {usage.Descriptors} open descriptors");
            }
            catch (Exception error)
            {
                _monitor.Fail(error);
            }
        }
    }
}
