using System.Net;
using System.Runtime.CompilerServices;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker;
using Barnabas.Messages;
using Barnabas.Protocol.Records;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Handlers;
using Barnabas.Tests.Broker.Network;

namespace Barnabas.Tests.Embedded;

/// <summary>
/// An embedded broker with a test's settings, a manual clock, a connected client and access to its data directory. Owned by its test.
/// </summary>
internal sealed class ConfiguredBroker : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly string[] _settings;
    private EmbeddedBroker? _broker;
    private TestClient? _client;

    private ConfiguredBroker(string settings) => _settings = settings.Split(' ', StringSplitOptions.RemoveEmptyEntries);

    public ManualTime Time { get; } = new();

    public EmbeddedBroker Broker => _broker!;

    public TestClient Client => _client!;

    private string Data => _folder.At("data");

    /// <summary>Starts a broker.</summary>
    /// <param name="settings">Space-separated <c>key=value</c> overrides.</param>
    /// <param name="copyOf">A running broker whose directory is copied first, which simulates a restart after a crash.</param>
    public static async Task<ConfiguredBroker> Start(string settings, ConfiguredBroker? copyOf = null)
    {
        var broker = new ConfiguredBroker(settings);
        if (copyOf is not null)
        {
            LiveFolder.Copy(copyOf.Data, broker.Data, ".lock", ".tmp");
        }

        await broker.Start();
        return broker;
    }

    /// <summary>Starts the broker on its existing directory.</summary>
    public async Task Start()
    {
        var config = new Dictionary<string, string> { ["connections.max.idle.ms"] = "-1" };
        foreach (var setting in _settings)
        {
            var parts = setting.Split('=', 2);
            config[parts[0]] = parts[1];
        }

        _broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                DataDirectory = Data,
                TimeProvider = Time,
                Config = config,
            }
        );
        _client = Connect();
    }

    public TestClient Connect() => new(new IPEndPoint(IPAddress.Loopback, Broker.Port));

    public async Task Stop()
    {
        _client?.Dispose();
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }

        _broker = null;
    }

    public async ValueTask DisposeAsync()
    {
        await Stop();
        _folder.Dispose();
    }

    /// <summary>Creates a topic with space-separated <c>key=value</c> settings.</summary>
    public Uuid Create(string topic, string settings = "", int partitions = 1)
    {
        var result = Client
            .Call<CreateTopicsResponse>(
                new CreateTopicsRequest
                {
                    TimeoutMs = 30_000,
                    Topics =
                    [
                        new()
                        {
                            Name = topic,
                            NumPartitions = partitions,
                            ReplicationFactor = 1,
                            Configs =
                            [
                                .. settings
                                    .Split(' ', StringSplitOptions.RemoveEmptyEntries)
                                    .Select(s => s.Split('=', 2))
                                    .Select(s => new CreateTopicsRequest.CreatableTopicConfig { Name = s[0], Value = s[1] }),
                            ],
                        },
                    ],
                },
                7
            )
            .Topics[0];
        Assert.Equal(ErrorCode.None, result.ErrorCode);
        return result.TopicId;
    }

    /// <summary>Produces one record with acks=all. Its timestamp defaults to the manual clock's time.</summary>
    public ProduceResponse.PartitionProduceResponse Produce(
        string topic,
        int valueBytes = 10,
        long? timestampMs = null,
        int partition = 0,
        BatchOptions? options = null
    ) => Client.Produce(topic, partition, Batch(valueBytes, timestampMs ?? NowMs, options ?? new BatchOptions()));

    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Returns the log start offset of a topic's partition 0.</summary>
    public long Earliest(string topic) =>
        Client
            .Call<ListOffsetsResponse>(
                new ListOffsetsRequest
                {
                    ReplicaId = -1,
                    Topics = [new() { Name = topic, Partitions = [new() { CurrentLeaderEpoch = -1, Timestamp = -2 }] }],
                },
                7
            )
            .Topics[0]
            .Partitions[0]
            .Offset;

    /// <summary>Returns the matching files in a partition's directory, or in the data directory if the name is empty.</summary>
    public FileInfo[] Files(string directory, string pattern) => LiveFolder.GetFiles(Path.Join(Data, directory), pattern);

    /// <summary>Returns the matching partition directories.</summary>
    public DirectoryInfo[] Directories(string pattern) => new DirectoryInfo(Data).GetDirectories(pattern);

    /// <summary>Returns the offset that a checkpoint file records for partition 0 of a topic, or -1.</summary>
    public long Checkpoint(string file, string topic)
    {
        var path = Path.Join(Data, file);
        var line = File.Exists(path)
            ? File.ReadAllLines(path).FirstOrDefault(l => l.StartsWith($"{topic} 0 ", StringComparison.Ordinal))
            : null;
        return line is null ? -1 : long.Parse(line.Split(' ')[2]);
    }

    /// <summary>
    /// Advances time until a condition holds, and returns the elapsed time. Timers are set in turns that this thread cannot observe, so the
    /// result may be too large, but never too small. Use <paramref name="paceMs"/> to slow the steps if that matters.
    /// </summary>
    public async Task<TimeSpan> AdvanceUntil(
        Func<bool> condition,
        TimeSpan step,
        int paceMs = 0,
        [CallerArgumentExpression(nameof(condition))] string description = ""
    )
    {
        var passed = TimeSpan.Zero;
        await Polling.Until(
            condition,
            async () =>
            {
                Time.Advance(step);
                passed += step;
                await Task.Yield();
                await Task.Delay(paceMs);
            },
            description
        );
        return passed;
    }

    internal static byte[] Batch(int valueBytes, long timestampMs, BatchOptions options)
    {
        using var writer = new ByteWriter();
        using var builder = new RecordBatchBuilder(writer);
        builder.Begin(options);
        builder.Append(timestampMs, default, Encoding.ASCII.GetBytes(new string('v', valueBytes)));
        builder.End();
        return writer.Written.ToArray();
    }
}
