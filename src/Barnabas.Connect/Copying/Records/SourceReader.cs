using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Client.Consuming.Fetching;
using Barnabas.Client.Consuming.Offsets;
using Barnabas.Connect.Runtime;

namespace Barnabas.Connect.Copying.Records;

/// <summary>A result of fetching one partition.</summary>
internal abstract record SourceEvent(PartitionRun Run)
{
    /// <summary>Batches, which the receiver must release, with the source's last stable offset at their arrival.</summary>
    public sealed record Fetched(CompletedFetch Batches, long End, long TimeMs) : SourceEvent(Batches.Run);

    /// <summary>The source's log differs from what was read, at the latest from this offset on.</summary>
    public sealed record Diverged(PartitionRun Run, long Offset) : SourceEvent(Run);

    public sealed record OutOfRange(PartitionRun Run) : SourceEvent(Run);

    /// <summary>The source reports another topic ID, or an error that a retry cannot fix.</summary>
    public sealed record Failed(PartitionRun Run, string? Error) : SourceEvent(Run);
}

/// <summary>
/// Fetches committed batches from the source with the consumer's fetcher. Unlike a consumer, it never resets a position: a partition stops
/// at its first problem. Its state is owned by its client's loop, and any thread may call it.
/// </summary>
internal sealed class SourceReader : IFetchListener, IAsyncDisposable
{
    // One response is copied while the next is on its way. Half of this size per round trip bounds the throughput.
    private const int BufferBytes = 16 << 20,
        PartitionBytes = 4 << 20;

    private readonly Dictionary<TopicPartition, AssignedPartition> _assigned = [];
    private readonly ClientCore _client;
    private readonly Fetcher _fetcher;
    private readonly Action<SourceEvent> _receive;

    /// <param name="source">The settings of the source.</param>
    /// <param name="brokers">The number of the source's brokers, which share the buffer.</param>
    /// <param name="receive">Receives the results in order, on the client's loop.</param>
    public SourceReader(KafkaClients source, int brokers, Action<SourceEvent> receive)
    {
        var options = source.Configure(
            new ConsumerOptions
            {
                BufferBytes = BufferBytes,
                MaxFetchBytes = Math.Max(BufferBytes / 2 / brokers, 1 << 20),
                MaxPartitionFetchBytes = PartitionBytes,
            }
        );

        // A smaller buffer would let the waiting fetches of idle brokers hold back a busy broker.
        var bufferBytes = int.CreateSaturating(Math.Max(options.BufferBytes, 2L * brokers * options.MaxFetchBytes));
        _client = new ClientCore(options.ToConnectionSettings());
        _receive = receive;
        _fetcher = new Fetcher(
            _client,
            options.ToSettings() with
            {
                ReadsCommitted = true,
                MaxBufferedBytes = bufferBytes,
            },
            _assigned,
            this
        );
    }

    /// <summary>Starts to fetch the partitions of a topic that have no run, each at its position.</summary>
    public void Start(CopiedTopic topic, Uuid topicId)
    {
        List<AssignedPartition> started = [];
        foreach (var partition in topic.Partitions.Where(partition => partition.Run is null))
        {
            started.Add(new AssignedPartition(new TopicPartition(topic.Name, partition.Index)));
            partition.Run = started[^1].StartRun(partition.Offset, partition.Epoch, topicId);
        }

        _client.Run(() =>
        {
            started.ForEach(_fetcher.Add);
            _client.Metadata.AddTopic(topic.Name);
            _client.Metadata.OnNextRefresh(_ => Resume(started));
            _client.Metadata.Refresh();
        });
    }

    public void Stop(CopiedTopic topic)
    {
        var partitions = topic.Partitions;
        Array.ForEach(partitions, partition => partition.Run = null);
        _client.Run(() =>
        {
            foreach (var partition in partitions)
            {
                _assigned.Remove(new TopicPartition(topic.Name, partition.Index), out var assigned);
                assigned?.EndRun();
            }

            _client.Metadata.RemoveTopic(topic.Name);
        });
    }

    /// <summary>Frees fetched batches, which makes space for the next fetch.</summary>
    public void Release(CompletedFetch batches) =>
        _client.Run(() =>
        {
            _fetcher.Release(batches);
            _fetcher.SendFetches();
        });

    /// <summary>Stops fetching. No result is reported after this call has completed.</summary>
    public async ValueTask DisposeAsync()
    {
        _client.Run(_fetcher.Close);
        await _client.DisposeAsync();
    }

    void IFetchListener.OnFetched(CompletedFetch fetched) =>
        _receive(new SourceEvent.Fetched(fetched, _assigned[fetched.Run.TopicPartition].ReadableEnd, WallClock.NowMs));

    void IFetchListener.OnPositionInvalid(AssignedPartition assigned, long divergingOffset) =>
        End(
            assigned,
            divergingOffset < 0 ? new SourceEvent.OutOfRange(assigned.Run!) : new SourceEvent.Diverged(assigned.Run!, divergingOffset)
        );

    void IFetchListener.OnTopicRecreated(AssignedPartition assigned, Uuid topicId)
    {
        _client.Metadata.Refresh();
        End(assigned, new SourceEvent.Failed(assigned.Run!, null));
    }

    void IFetchListener.OnFetchFailed(AssignedPartition assigned, CallFailure failure) =>
        End(assigned, new SourceEvent.Failed(assigned.Run!, failure.Message));

    // A partition that found no metadata is backing off, although the metadata has just arrived.
    private void Resume(List<AssignedPartition> started)
    {
        started.ForEach(assigned => assigned.BackoffUntilUs = 0);
        _fetcher.SendFetches();
    }

    private void End(AssignedPartition assigned, SourceEvent reason)
    {
        assigned.EndRun();
        _receive(reason);
    }
}
