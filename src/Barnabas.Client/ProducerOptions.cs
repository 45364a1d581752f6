using System.ComponentModel;
using Barnabas.Client.Options;
using Barnabas.Client.Partitioners;
using Barnabas.Client.Producing;
using Barnabas.Protocol.Records;

namespace Barnabas.Client;

/// <summary>Which replicas have a record before it counts as written.</summary>
public enum Acks : short
{
    /// <summary>All that are in sync.</summary>
    All = -1,

    /// <summary>Nobody says: the record may be lost without an error, and its offset is unknown.</summary>
    None = 0,

    /// <summary>The leader: the record is lost if that one fails too early.</summary>
    Leader = 1,
}

/// <summary>How a <see cref="Producer{TKey,TValue}"/> writes. The defaults lose nothing and write nothing twice.</summary>
public sealed class ProducerOptions : ClientOptions
{
    private static readonly KeyTable Table = ProducerKeys.NewTable();

    private bool? _enableIdempotence;

    /// <summary>Which replicas have to have a record. Anything but <see cref="Acks.All"/> turns idempotence off.</summary>
    public Acks Acks { get; set; } = Acks.All;

    /// <summary>
    /// How often a batch is sent again after a retriable error (<c>retries</c>), within <see cref="DeliveryTimeout"/>. Unlimited by
    /// default. 0 sends each record at most once, and turns idempotence off.
    /// </summary>
    public int MaxRetries { get; set; } = int.MaxValue;

    /// <summary>
    /// True to have brokers drop what comes twice, and keep the order when something has to be sent again. Unless it is set, it is true
    /// with <see cref="Acks.All"/> and at least one retry. Setting it to true without those fails when the producer is created.
    /// </summary>
    public bool EnableIdempotence
    {
        get => _enableIdempotence ?? (Acks == Acks.All && MaxRetries > 0);
        set => _enableIdempotence = value;
    }

    /// <summary>
    /// The size in bytes, before compression, above which a record is rejected without being sent (<c>max.request.size</c>). It also limits
    /// batches. Null leaves the limit to the broker.
    /// </summary>
    public int? MaxRequestBytes { get; set; }

    /// <summary>
    /// A name that makes transactions possible, and that no other running producer has: a new one ends what its forerunner of the same name left
    /// open. Null for none.
    /// </summary>
    public string? TransactionalId { get; set; }

    /// <summary>A transaction that is open for so many milliseconds is aborted by its coordinator.</summary>
    public int TransactionTimeoutMs { get; set; } = 60_000;

    /// <summary>
    /// How long a record waits for others to go with it, in milliseconds. One that is awaited waits no longer than its broker has others to answer.
    /// </summary>
    public double LingerMs { get; set; } = 5;

    /// <summary>Bytes of one partition that are sent together, before compression.</summary>
    public int BatchBytes { get; set; } = new ProducerSettings().BatchBytes;

    /// <summary>Records that wait to be written take so many bytes at most; then sending blocks until there is room.</summary>
    public long BufferBytes { get; set; } = new ProducerSettings().MemoryBytes;

    /// <summary>
    /// How long sending may block for room, a record wait for its topic to be known, and a transaction for its coordinator, in milliseconds.
    /// </summary>
    public int MaxBlockMs { get; set; } = 60_000;

    /// <summary>A record that is not written after so many milliseconds fails. It may have been written all the same.</summary>
    public int DeliveryTimeoutMs { get; set; } = 120_000;

    /// <summary>How long disposing may take to send what is left, in milliseconds.</summary>
    public int DisposeTimeoutMs { get; set; } = 10_000;

    /// <summary>Requests to one broker that are sent before the first of them is answered; 5 at most for an idempotent producer.</summary>
    public int MaxInFlight { get; set; } = 5;

    /// <summary>How batches are compressed.</summary>
    public CompressionType Compression { get; set; }

    /// <summary>The codec's own level.</summary>
    public int CompressionLevel { get; set; } = CompressionLevels.Default;

    /// <summary>How a key chooses the partition. Clients of librdkafka take <see cref="KeyHash.Crc32"/> when nothing is said.</summary>
    public KeyHash KeyHash { get; set; }

    /// <summary>How records without a key are spread.</summary>
    public KeylessSpread KeylessSpread { get; set; }

    /// <summary><see cref="TransactionTimeoutMs"/> as a duration: positive, 1 minute by default.</summary>
    public TimeSpan TransactionTimeout
    {
        get => TimeSpan.FromMilliseconds(TransactionTimeoutMs);
        set => TransactionTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="LingerMs"/> as a duration: not negative, 5 milliseconds by default.</summary>
    public TimeSpan Linger
    {
        get => TimeSpan.FromMilliseconds(LingerMs);
        set => LingerMs = Durations.ToMs(value, 0) == int.MaxValue ? int.MaxValue : value.TotalMilliseconds;
    }

    /// <summary><see cref="MaxBlockMs"/> as a duration: not negative, 1 minute by default.</summary>
    public TimeSpan MaxBlockTime
    {
        get => TimeSpan.FromMilliseconds(MaxBlockMs);
        set => MaxBlockMs = Durations.ToMs(value, 0);
    }

    /// <summary><see cref="DeliveryTimeoutMs"/> as a duration: positive, 2 minutes by default.</summary>
    public TimeSpan DeliveryTimeout
    {
        get => TimeSpan.FromMilliseconds(DeliveryTimeoutMs);
        set => DeliveryTimeoutMs = Durations.ToMs(value, 1);
    }

    /// <summary><see cref="DisposeTimeoutMs"/> as a duration: not negative, 10 seconds by default.</summary>
    public TimeSpan DisposeTimeout
    {
        get => TimeSpan.FromMilliseconds(DisposeTimeoutMs);
        set => DisposeTimeoutMs = Durations.ToMs(value, 0);
    }

    /// <summary>The levels of <c>compression.gzip.level</c> and its siblings, each of which applies to its codec only.</summary>
    internal Dictionary<CompressionType, int> CodecLevels { get; } = [];

    internal override KeyTable Keys => Table;

    /// <summary>Options from the keys of a Java or librdkafka client.</summary>
    /// <exception cref="ArgumentException">As <see cref="ClientOptions.Set"/>.</exception>
    public static ProducerOptions FromProperties(IEnumerable<KeyValuePair<string, string>> properties)
    {
        var options = new ProducerOptions();
        options.SetAll(properties);
        return options;
    }

    /// <summary>As <see cref="FromProperties"/>, from a file such as <c>client.properties</c>.</summary>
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
                $"{nameof(Acks)}.{Acks} conflicts with {nameof(EnableIdempotence)} (enable.idempotence=true), which needs acks=all");
        }

        if (MaxRetries < 0 || MaxRequestBytes < 1)
        {
            throw new ArgumentException(MaxRetries < 0
                ? $"{nameof(MaxRetries)} (retries) is {MaxRetries}; it must not be negative"
                : $"{nameof(MaxRequestBytes)} (max.request.size) is {MaxRequestBytes}; it must be positive");
        }

        if (EnableIdempotence && MaxRetries == 0)
        {
            throw new ArgumentException(
                $"{nameof(MaxRetries)} = 0 conflicts with {nameof(EnableIdempotence)} (enable.idempotence=true), which needs retries");
        }

        if (TransactionalId is not null && !EnableIdempotence)
        {
            throw new ArgumentException(
                $"{nameof(TransactionalId)} needs {nameof(EnableIdempotence)} (enable.idempotence), acks=all and retries");
        }

        if (EnableIdempotence && MaxInFlight > 5)
        {
            throw new ArgumentException($"{nameof(MaxInFlight)} of an idempotent producer is 5 at most: brokers remember no more batches");
        }

        var batchBytes = Math.Clamp(BatchBytes, 1, MaxRequestBytes ?? int.MaxValue);
        return new ProducerSettings
        {
            TransactionalId = TransactionalId, TransactionTimeoutMs = TransactionTimeoutMs, Acks = (short)Acks, IsIdempotent = EnableIdempotence,
            MaxRetries = MaxRetries, LingerMs = LingerMs, BatchBytes = batchBytes, MemoryBytes = BufferBytes,
            MaxRecordBytes = MaxRequestBytes ?? int.MaxValue,
            RequestBytes = Math.Clamp((MaxRequestBytes ?? int.MaxValue) - batchBytes, 1, new ProducerSettings().RequestBytes),
            MaxBlockMs = MaxBlockMs, EndMsMax = MaxBlockMs, DeliveryTimeoutMs = DeliveryTimeoutMs, DisposeTimeoutMs = DisposeTimeoutMs, MaxInFlight = MaxInFlight,
            Compression = Compression, CompressionLevel = CodecLevels.GetValueOrDefault(Compression, CompressionLevel), KeyHash = KeyHash,
            KeylessSpread = KeylessSpread,
        };
    }

    // ConfigurationBinder writes every property back in declaration order, which fixes the computed default of EnableIdempotence.
    // That property and its alias must therefore be declared after Acks and MaxRetries.

    /// <summary>The former name of <see cref="EnableIdempotence"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsIdempotent { get => EnableIdempotence; set => EnableIdempotence = value; }

    /// <summary>The former name of <see cref="MaxBlockMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int BlockMsMax { get => MaxBlockMs; set => MaxBlockMs = value; }

    /// <summary>The former name of <see cref="DisposeTimeoutMs"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int DisposeMsMax { get => DisposeTimeoutMs; set => DisposeTimeoutMs = value; }

    /// <summary>The former name of <see cref="MaxInFlight"/>.</summary>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public int InFlightMax { get => MaxInFlight; set => MaxInFlight = value; }
}
