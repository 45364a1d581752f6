using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Consuming.Sharing;

/// <summary>The result for one partition in a ShareFetch or ShareAcknowledge response. Immutable.</summary>
internal sealed record SharePartitionResult(ErrorCode AcknowledgeError, ErrorCode FetchError = default, AcquiredRecords? Records = null);

/// <summary>
/// One ShareFetch or ShareAcknowledge request. The client's loop creates it, and the connection's reader thread parses its response. Owned
/// by one of them at a time.
/// </summary>
internal sealed class ShareCall : ConnectionCall
{
    /// <summary>Version 2 adds renewals and the acquire mode.</summary>
    private const short LowestVersion = 1,
        HighestVersion = 2;

    private readonly IMessage _request;
    private readonly ConsumerSettings _settings;
    private readonly Action<ShareCall> _onCompleted;
    private readonly Dictionary<(Uuid TopicId, int Index), SharePartition> _partitions = [];

    /// <summary>Creates a fetch, and adds the partitions to the request.</summary>
    /// <param name="request">The request, without topics.</param>
    /// <param name="wanted">The partitions that the session is to contain.</param>
    /// <param name="current">The partitions that the session contains.</param>
    /// <param name="sent">The acknowledgements, which concern only wanted partitions.</param>
    /// <param name="settings">The settings for reading records.</param>
    /// <param name="onCompleted">Called on the loop.</param>
    public ShareCall(
        ShareFetchRequest request,
        HashSet<SharePartition> wanted,
        HashSet<SharePartition> current,
        List<Acknowledgements> sent,
        ConsumerSettings settings,
        Action<ShareCall> onCompleted
    )
        : this(ApiKey.ShareFetch, request, wanted, sent, settings, onCompleted)
    {
        var ranges = GetRanges(sent);
        request.Topics =
        [
            .. wanted
                .Where(each => !current.Contains(each) || ranges.Contains(each))
                .GroupBy(each => each.TopicId)
                .Select(topic => new ShareFetchRequest.FetchTopic
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(each => new ShareFetchRequest.FetchPartition
                        {
                            PartitionIndex = each.TopicPartition.Partition,
                            AcknowledgementBatches =
                            [
                                .. ranges[each]
                                    .Select(range => new ShareFetchRequest.AcknowledgementBatch
                                    {
                                        FirstOffset = range.First,
                                        LastOffset = range.Last,
                                        AcknowledgeTypes = [range.Type],
                                    }),
                            ],
                        }),
                    ],
                }),
        ];
        request.ForgottenTopicsData =
        [
            .. current
                .Except(wanted)
                .GroupBy(each => each.TopicId)
                .Select(topic => new ShareFetchRequest.ForgottenTopic
                {
                    TopicId = topic.Key,
                    Partitions = [.. topic.Select(each => each.TopicPartition.Partition)],
                }),
        ];
    }

    /// <summary>Creates an acknowledgement without a fetch, and adds the partitions to the request.</summary>
    public ShareCall(ShareAcknowledgeRequest request, List<Acknowledgements> sent, ConsumerSettings settings, Action<ShareCall> onCompleted)
        : this(ApiKey.ShareAcknowledge, request, sent.Select(each => each.Acquisition.Records.Partition), sent, settings, onCompleted)
    {
        IsRenewal = request.IsRenewAck;
        request.Topics =
        [
            .. GetRanges(sent)
                .GroupBy(each => each.Key.TopicId)
                .Select(topic => new ShareAcknowledgeRequest.AcknowledgeTopic
                {
                    TopicId = topic.Key,
                    Partitions =
                    [
                        .. topic.Select(each => new ShareAcknowledgeRequest.AcknowledgePartition
                        {
                            PartitionIndex = each.Key.TopicPartition.Partition,
                            AcknowledgementBatches =
                            [
                                .. each.Select(range => new ShareAcknowledgeRequest.AcknowledgementBatch
                                {
                                    FirstOffset = range.First,
                                    LastOffset = range.Last,
                                    AcknowledgeTypes = [range.Type],
                                }),
                            ],
                        }),
                    ],
                }),
        ];
    }

    private ShareCall(
        ApiKey api,
        IMessage request,
        IEnumerable<SharePartition> partitions,
        List<Acknowledgements> sent,
        ConsumerSettings settings,
        Action<ShareCall> onCompleted
    )
        : base(api, LowestVersion, HighestVersion)
    {
        _request = request;
        Sent = sent;
        _settings = settings;
        _onCompleted = onCompleted;
        foreach (var partition in partitions)
        {
            _partitions[(partition.TopicId, partition.TopicPartition.Partition)] = partition;
        }
    }

    /// <summary>The acknowledgements in the request.</summary>
    public List<Acknowledgements> Sent { get; }

    public bool IsRenewal { get; }

    /// <summary>The top-level error of the response.</summary>
    public ErrorCode Error { get; private set; }

    /// <summary>The duration of the locks that the response grants or renews, or 0 if the response does not state it.</summary>
    public int LockMs { get; private set; }

    public Dictionary<SharePartition, SharePartitionResult> Results { get; } = [];

    public override void Write(ByteWriter output) => _request.Write(output, Version);

    public override void Read(in ResponseFrame response)
    {
        if (Api == ApiKey.ShareFetch)
        {
            var fetched = MessageCodec.Decode<ShareFetchResponse>(response.Body, Version);
            Error = fetched.ErrorCode;
            LockMs = fetched.AcquisitionLockTimeoutMs;
            fetched.Responses.ForEach(topic =>
                topic.Partitions.ForEach(data =>
                    AddResult(topic.TopicId, data.PartitionIndex, partition =>
                        new(
                            data.AcknowledgeErrorCode,
                            data.ErrorCode,
                            data.AcquiredRecords.Count == 0 ? null : new(partition, data, _settings)
                        )
                    )
                )
            );
        }
        else
        {
            var confirmed = MessageCodec.Decode<ShareAcknowledgeResponse>(response.Body, Version);
            Error = confirmed.ErrorCode;
            LockMs = confirmed.AcquisitionLockTimeoutMs;
            confirmed.Responses.ForEach(topic =>
                topic.Partitions.ForEach(data => AddResult(topic.TopicId, data.PartitionIndex, _ => new(data.ErrorCode)))
            );
        }
    }

    public override void OnAttemptCompleted() => _onCompleted(this);

    /// <summary>Returns the ranges of each partition in ascending order, which brokers require.</summary>
    private static ILookup<SharePartition, AcknowledgedRange> GetRanges(List<Acknowledgements> sent) =>
        sent.SelectMany(each => each.Ranges, (each, range) => (each.Acquisition.Records.Partition, Range: range))
            .OrderBy(each => each.Range.First)
            .ToLookup(each => each.Partition, each => each.Range);

    private void AddResult(Uuid topicId, int index, Func<SharePartition, SharePartitionResult> create)
    {
        if (_partitions.TryGetValue((topicId, index), out var partition))
        {
            Results[partition] = create(partition);
        }
    }
}
