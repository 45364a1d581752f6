using System.ComponentModel;
using Barnabas.Client.Options;
using Barnabas.Client.Partitioners;
using Barnabas.Client.Producing;
using Barnabas.Protocol.Records;

namespace Barnabas.Client;

/// <summary>The replicas that must have a record before the broker acknowledges it (<c>acks</c>).</summary>
public enum Acks : short
{
    /// <summary>All in-sync replicas (<c>acks=all</c>).</summary>
    All = -1,

    /// <summary>The broker does not respond (<c>acks=0</c>). A record can be lost without an error, and its offset is unknown.</summary>
    None = 0,

    /// <summary>Only the leader (<c>acks=1</c>). A record is lost if the leader fails before followers replicate it.</summary>
    Leader = 1,
}

/// <summary>Options of a <see cref="Producer{TKey,TValue}"/>. The defaults are <c>acks=all</c> and idempotence.</summary>
public sealed class ProducerOptions : ClientOptions
{
    private static readonly ClientKeyTable Table = ProducerKeys.CreateTable();

    private bool? _enableIdempotence;
    private WarnedDefault<KeyHash> _keyHash = new(KeyHash.Murmur2);
    private bool _hasWarnedOfMovingKeys;

    // The configuration binder sets properties in the order of declaration. The aliases come first, so that the current names win.

    /// <summary>The former name of <see cref="MaxBlockMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int BlockMsMax
    {
        get => MaxBlockMs;
        set => MaxBlockMs = value;
    }

    /// <summary>The former name of <see cref="DisposeTimeoutMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int DisposeMsMax
    {
        get => DisposeTimeoutMs;
        set => DisposeTimeoutMs = value;
    }

    /// <summary>The former name of <see cref="MaxInFlight"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int InFlightMax
    {
        get => MaxInFlight;
        set => MaxInFlight = value;
    }

    /// <summary>
    /// The required acknowledgements (<c>acks</c>). The default is <see cref="Acks.All"/>; any other value disables idempotence.
    /// </summary>
    public Acks Acks { get; set; } = Acks.All;

    /// <summary>
    /// The maximum number of retries of a batch, within <see cref="DeliveryTimeout"/> (<c>retries</c>). Must not be negative. The default
    /// is unlimited. 0 sends each record at most once, and disables idempotence.
    /// </summary>
    public int MaxRetries { get; set; } = int.MaxValue;

    // The binder also writes this alias's value back, and that value depends on the properties above.

    /// <summary>The former name of <see cref="EnableIdempotence"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsIdempotent
    {
        get => EnableIdempotence;
        set => EnableIdempotence = value;
    }

    /// <summary>
    /// Whether retries preserve order and write no duplicates (<c>enable.idempotence</c>). The default is true with <see cref="Acks.All"/>
    /// and at least one retry. Without those, setting it to true makes the producer's constructor throw.
    /// </summary>
    public bool EnableIdempotence
    {
        get => _enableIdempotence ?? (Acks == Acks.All && MaxRetries > 0);
        set => _enableIdempotence = value;
    }

    /// <summary>
    /// The size in bytes, before compression, above which a record is rejected without being sent (<c>max.request.size</c>). It also limits
    /// batches. Must be positive. Null, the default, leaves the limit to the broker.
    /// </summary>
    public int? MaxRequestBytes { get; set; }

    /// <summary>
    /// The ID that enables transactions (<c>transactional.id</c>). It must be unique among running producers: a new producer fences the
    /// previous one with the same ID, and aborts its open transaction. The default is null, and an empty string counts as null.
    /// </summary>
    public string? TransactionalId
    {
        get;
        set => field = ClientSetting.NullIfEmpty(value);
    }

    /// <summary>
    /// The time after which the coordinator aborts an open transaction, in milliseconds (<c>transaction.timeout.ms</c>). Must be positive
    /// and at most the broker's <c>transaction.max.timeout.ms</c>. The default is 60,000.
    /// </summary>
    public int TransactionTimeoutMs { get; set; } = 60_000;

    /// <summary>
    /// How long a batch waits for more records, in milliseconds (<c>linger.ms</c>). If the application awaits a record, its batch waits
    /// only while other requests to the same broker are in flight. Must not be negative. The default is 5.
    /// </summary>
    public double LingerMs { get; set; } = 5;

    /// <summary>
    /// The size of a batch for one partition, in bytes before compression (<c>batch.size</c>). Values below 1 disable batching. The default
    /// is 256 KiB.
    /// </summary>
    public int BatchBytes { get; set; } = new ProducerSettings().BatchBytes;

    /// <summary>
    /// The memory for unacknowledged records, in bytes (<c>buffer.memory</c>). Sending blocks while it is exhausted. Must be positive. The
    /// default is 64 MiB.
    /// </summary>
    public long BufferBytes { get; set; } = new ProducerSettings().MemoryBytes;

    /// <summary>
    /// The maximum wait for buffer space, for a topic's metadata or for the transaction coordinator, in milliseconds (<c>max.block.ms</c>).
    /// Must not be negative. The default is 60,000.
    /// </summary>
    public int MaxBlockMs { get; set; } = 60_000;

    /// <summary>
    /// The time after which an unacknowledged record fails, in milliseconds (<c>delivery.timeout.ms</c>). The record may still have been
    /// written. Must be positive. The default is 120,000.
    /// </summary>
    public int DeliveryTimeoutMs { get; set; } = 120_000;

    /// <summary>
    /// How long closing or disposal waits for buffered records to be sent, in milliseconds. Must not be negative. The default is 10,000.
    /// </summary>
    public int DisposeTimeoutMs { get; set; } = 10_000;

    /// <summary>
    /// The maximum number of unacknowledged requests per broker (<c>max.in.flight.requests.per.connection</c>). Must be positive. An
    /// idempotent producer uses at most 5, and a higher value is rejected if <see cref="EnableIdempotence"/> is set. The default is 5.
    /// </summary>
    public int MaxInFlight { get; set; } = 5;

    /// <summary>
    /// Whether a record with a delay, a delivery time or an action fails unless its topic is a schedule topic. Any other topic would
    /// deliver the record immediately. The producer reads each topic's configuration once; without the DescribeConfigs permission, it warns
    /// and sends. The default is true.
    /// </summary>
    public bool VerifyScheduleTopics { get; set; } = true;

    /// <summary>The compression codec (<c>compression.type</c>). The default is none.</summary>
    public CompressionType Compression { get; set; }

    /// <summary>
    /// The compression level, on the scale of the chosen codec (<c>compression.level</c>). By default, the codec's default level is used.
    /// </summary>
    public int CompressionLevel { get; set; } = CompressionLevels.Default;

    /// <summary>
    /// The hash function that maps keys to partitions (<c>partitioner</c>). The default is <see cref="KeyHash.Murmur2"/>. Use
    /// <see cref="KeyHash.Crc32"/> to match the default of librdkafka and of Confluent's .NET client. A producer with the settings of those
    /// clients warns unless this property is set, even with a <see cref="CustomPartitioner"/>, which can leave a key to this hash function.
    /// </summary>
    public KeyHash KeyHash
    {
        get => _keyHash.Value;
        set => _keyHash.Value = value;
    }

    /// <summary>
    /// Chooses the partition of each record that names none, instead of <see cref="KeyHash"/> and <see cref="KeylessSpread"/>. If it throws
    /// or returns a partition that does not exist, only that record fails, with a <see cref="BarnabasException"/>. The default is null.
    /// </summary>
    /// <remarks>It runs on any thread, also concurrently, and possibly more than once for a record. It must not block or use the producer.
    /// An action reaches a delayed record only if the same key always yields the same partition.</remarks>
    public PartitionSelector? CustomPartitioner { get; set; }

    /// <summary>
    /// The partitioning of records without a key (<c>partitioner.class</c>). The default is <see cref="KeylessSpread.Sticky"/>.
    /// </summary>
    public KeylessSpread KeylessSpread { get; set; }

    /// <summary><see cref="TransactionTimeoutMs"/> as a duration. The default is 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan TransactionTimeout
    {
        get => TimeSpan.FromMilliseconds(TransactionTimeoutMs);
        set => TransactionTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="LingerMs"/> as a duration. The default is 5 milliseconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan Linger
    {
        get => TimeSpan.FromMilliseconds(LingerMs);
        set => LingerMs = Durations.ToMs(value, 0) == int.MaxValue ? int.MaxValue : value.TotalMilliseconds;
    }

    /// <summary><see cref="MaxBlockMs"/> as a duration. The default is 1 minute.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan MaxBlockTime
    {
        get => TimeSpan.FromMilliseconds(MaxBlockMs);
        set => MaxBlockMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="DeliveryTimeoutMs"/> as a duration. The default is 2 minutes.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is not positive.</exception>
    public TimeSpan DeliveryTimeout
    {
        get => TimeSpan.FromMilliseconds(DeliveryTimeoutMs);
        set => DeliveryTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="DisposeTimeoutMs"/> as a duration. The default is 10 seconds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is negative.</exception>
    public TimeSpan DisposeTimeout
    {
        get => TimeSpan.FromMilliseconds(DisposeTimeoutMs);
        set => DisposeTimeoutMs = Durations.ToMs(value, 0);
    }

    /// <summary>
    /// The levels from the per-codec keys, such as <c>compression.gzip.level</c>. They override the general compression level.
    /// </summary>
    internal Dictionary<CompressionType, int> CodecLevels { get; } = [];

    internal override ClientKeyTable Keys => Table;

    /// <summary>Creates options from the configuration keys of a Java or librdkafka client.</summary>
    /// <inheritdoc cref="ClientOptions.Set" path="/exception"/>
    public static ProducerOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new ProducerOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>Creates options from a properties file, such as <c>client.properties</c>.</summary>
    /// <inheritdoc cref="ClientOptions.SetFile" path="/exception"/>
    public static ProducerOptions FromFile(string path)
    {
        var options = new ProducerOptions();
        options.SetFile(path);
        return options;
    }

    internal ProducerSettings ToSettings()
    {
        if (EnableIdempotence && Acks != Acks.All)
        {
            throw new ArgumentException(
                $"{nameof(Acks)}.{Acks} conflicts with {nameof(EnableIdempotence)} (enable.idempotence=true), which needs acks=all"
            );
        }

        if (MaxRetries < 0 || MaxRequestBytes < 1)
        {
            throw new ArgumentException(
                MaxRetries < 0
                    ? $"{nameof(MaxRetries)} (retries) is {MaxRetries}; it must not be negative"
                    : $"{nameof(MaxRequestBytes)} (max.request.size) is {MaxRequestBytes}; it must be positive"
            );
        }

        if (EnableIdempotence && MaxRetries == 0)
        {
            throw new ArgumentException(
                $"{nameof(MaxRetries)} = 0 conflicts with {nameof(EnableIdempotence)} (enable.idempotence=true), which needs retries"
            );
        }

        if (TransactionalId is not null && !EnableIdempotence)
        {
            throw new ArgumentException(
                $"{nameof(TransactionalId)} needs {nameof(EnableIdempotence)} (enable.idempotence), acks=all and retries"
            );
        }

        // librdkafka is not idempotent by default, so its settings may allow more requests.
        if (_enableIdempotence == true && MaxInFlight > 5)
        {
            throw new ArgumentException(
                $"{nameof(MaxInFlight)} is {MaxInFlight}; it must be at most 5 with idempotence, "
                    + $"because brokers deduplicate only 5 batches"
            );
        }

        var batchBytes = Math.Clamp(BatchBytes, 1, MaxRequestBytes ?? int.MaxValue);
        return new ProducerSettings
        {
            TransactionalId = TransactionalId,
            TransactionTimeoutMs = TransactionTimeoutMs,
            Acks = (short)Acks,
            IsIdempotent = EnableIdempotence,
            MaxRetries = MaxRetries,
            LingerMs = LingerMs,
            BatchBytes = batchBytes,
            MemoryBytes = BufferBytes,
            MaxRecordBytes = MaxRequestBytes ?? int.MaxValue,
            RequestBytes = Math.Clamp((MaxRequestBytes ?? int.MaxValue) - batchBytes, 1, new ProducerSettings().RequestBytes),
            MaxBlockMs = MaxBlockMs,
            EndTxnTimeoutMs = MaxBlockMs,
            DeliveryTimeoutMs = DeliveryTimeoutMs,
            DisposeTimeoutMs = DisposeTimeoutMs,
            MaxInFlight = EnableIdempotence ? Math.Min(MaxInFlight, 5) : MaxInFlight,
            Compression = Compression,
            CompressionLevel = CodecLevels.GetValueOrDefault(Compression, CompressionLevel),
            KeyHash = _keyHash.Current,
            CustomPartitioner = CustomPartitioner,
            KeylessSpread = KeylessSpread,
            VerifiesScheduleTopics = VerifyScheduleTopics,
        };
    }

    private protected override void ReportProblems(Action<string> warn)
    {
        if (ComesFromLibrdkafka && !_keyHash.IsChosen && !_hasWarnedOfMovingKeys)
        {
            _hasWarnedOfMovingKeys = true;
            WarnAlways(
                "keys may move to other partitions: these settings look like those of Confluent's client or librdkafka, which hash keys "
                    + "with CRC-32, but this producer's default is murmur2. If such a client wrote the topics, set "
                    + "partitioner=consistent_random (KeyHash = KeyHash.Crc32). If Barnabas.Client or the Java client wrote them, or "
                    + "if they are new, set partitioner=murmur2_random"
            );
        }
    }

    // ConfigurationBinder reads and writes back every property in declaration order, which turns the computed default of EnableIdempotence
    // into an explicit value. That property and its alias must therefore be declared after Acks and MaxRetries.
}
