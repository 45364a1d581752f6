using System.ComponentModel;
using Barnabas.Broker.Config;
using Barnabas.Broker.Embedding;
using Barnabas.Broker.Faults;
using Barnabas.Broker.Logging;
using Barnabas.Broker.Node;
using Barnabas.Broker.Platform;

namespace Barnabas.Broker;

/// <summary>
/// Options of an <see cref="EmbeddedBroker"/>. By default, the broker uses a free loopback port and a temporary directory.
/// </summary>
public sealed record EmbeddedBrokerOptions
{
    // The configuration binder sets properties in the order of declaration. The aliases come first, so that the current names win.

    /// <summary>The former name of <see cref="EnableControllerListener"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool OpensController
    {
        get => EnableControllerListener;
        init => EnableControllerListener = value;
    }

    /// <summary>
    /// The data directory (<c>log.dirs</c>), which is kept after disposal. Null, the default, uses a temporary directory that is deleted on
    /// disposal.
    /// </summary>
    public string? DataDirectory { get; init; }

    /// <summary>
    /// The clock for all timestamps and timeouts. The default is the system clock. With a custom provider, timers fire only when it
    /// advances.
    /// </summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>
    /// Whether timeouts also elapse in real time while a custom <see cref="TimeProvider"/> is not advanced. Timestamps and the due times of
    /// delayed records still follow only the provider. The default is false.
    /// </summary>
    public bool UseRealTimeTimeouts { get; init; }

    /// <summary>Broker configuration keys, such as <c>num.partitions</c>, which override the single-node defaults.</summary>
    public IReadOnlyDictionary<string, string> Config { get; init; } = new Dictionary<string, string>();

    /// <summary>
    /// Whether to also open the controller listener, on a free loopback port, for tools that connect to the controller. The default is
    /// false.
    /// </summary>
    public bool EnableControllerListener { get; init; }

    /// <summary>The stream that receives the broker's log as text. Null, the default, discards the log.</summary>
    public Stream? LogOutput { get; init; }
}

/// <summary>A real broker inside this process, which serves the Kafka protocol to any client on a loopback port.</summary>
/// <remarks>Multiple brokers can run in one process and share their threads. Owned by the caller that starts and disposes it; any thread
/// may read its properties.</remarks>
public sealed class EmbeddedBroker : IAsyncDisposable
{
    private readonly BrokerNode _node;
    private readonly bool _isTemporary;
    private bool _isDisposed;

    private EmbeddedBroker(BrokerNode node, RequestFaults faults, OperatorLog log, string dataDirectory, bool isTemporary)
    {
        Log = log;
        Faults = faults;
        _node = node;
        _isTemporary = isTemporary;
        DataDirectory = dataDirectory;
    }

    /// <summary>Injects faults into future requests: errors, delays, dropped connections, and lost or truncated responses.</summary>
    public RequestFaults Faults { get; }

    /// <summary>The <c>host:port</c> for a client's <c>bootstrap.servers</c>.</summary>
    public string BootstrapServers => _node.ClientAddresses[0].ToString();

    /// <summary>The port of <see cref="BootstrapServers"/>.</summary>
    public int Port => _node.ClientAddresses[0].Port;

    /// <summary>
    /// The address of the health and metrics endpoints, or null unless <c>barnabas.http.listen</c> is set. The value <c>0</c> selects a
    /// free port.
    /// </summary>
    public Uri? HttpAddress => _node.HttpEndPoint is { } endPoint ? new Uri($"http://{endPoint}") : null;

    /// <summary>The path of the data directory.</summary>
    public string DataDirectory { get; }

    /// <summary>The cluster ID.</summary>
    public string ClusterId => _node.ClusterId;

    /// <summary>A task that completes with the cause when the broker fails irrecoverably, for example after a disk failure.</summary>
    public Task<Exception> Failed => _node.Failed;

    /// <summary>The node until it is disposed.</summary>
    internal BrokerNode? Running => _isDisposed ? null : _node;

    internal OperatorLog Log { get; }

    /// <summary>The service that stops with the broker, or null.</summary>
    internal INodeService? Service { get; set; }

    /// <summary>Starts a broker, and returns when it accepts client requests.</summary>
    /// <param name="options">The options, or null for the defaults.</param>
    /// <exception cref="StartupException">The configuration is invalid, or the data directory is locked or belongs to another
    /// node.</exception>
    /// <exception cref="IOException">The disk or the port is unavailable.</exception>
    public static async Task<EmbeddedBroker> StartAsync(EmbeddedBrokerOptions? options = null)
    {
        options ??= new EmbeddedBrokerOptions();
        var faults = new RequestFaults();
        var directory = options.DataDirectory ?? Path.Join(Path.GetTempPath(), "barnabas-" + Path.GetRandomFileName());
        var log = options.LogOutput is { } output
            ? new OperatorLog(output, isJson: false, LogLevel.Info, options.TimeProvider)
            : OperatorLog.None;
        try
        {
            var node = await BrokerNode
                .StartAsync(
                    new BrokerNodeOptions
                    {
                        Config = BrokerConfig.FromSettings(CreateSettings(options, directory)),
                        Clock = RealTimeTimeouts.CreateClock(options.TimeProvider, options.UseRealTimeTimeouts),
                        OpensController = options.EnableControllerListener,
                        Faults = faults,
                        Log = log,
                    }
                )
                .ConfigureAwait(false);
            return new EmbeddedBroker(node, faults, log, directory, options.DataDirectory is null);
        }
        catch when (options.DataDirectory is null)
        {
            DeleteDirectory(directory);
            throw;
        }
    }

    /// <summary>Shuts the broker down cleanly, and deletes its data directory if that is temporary.</summary>
    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        await (Service?.StopAsync() ?? default).ConfigureAwait(false);
        await _node.DisposeAsync().ConfigureAwait(false);
        if (_isTemporary)
        {
            DeleteDirectory(DataDirectory);
        }
    }

    private static Dictionary<string, string> CreateSettings(EmbeddedBrokerOptions options, string directory)
    {
        var settings = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["listeners"] = "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
            ["advertised.listeners"] = "PLAINTEXT://127.0.0.1:0",
            ["log.dirs"] = directory,
        };
        if (options.DataDirectory is null)
        {
            // Nothing reads a temporary directory after a power failure.
            settings["barnabas.flush.on.ack"] = "false";
        }

        foreach (var (key, value) in options.Config)
        {
            settings[key] = value;
        }

        return settings;
    }

    private static void DeleteDirectory(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }
}
