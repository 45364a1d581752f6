using Barnabas.Base;
using Barnabas.Cluster.Partitions;
using Barnabas.Log;
using Barnabas.Log.Epochs;
using Barnabas.Log.Lookups;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Partitions;

/// <summary>One partition of a ListOffsets request and its result. Owned by the connection's loop, and then by the lookup loop.</summary>
internal sealed class OffsetQuestion(
    string topic, ListOffsetsRequest.ListOffsetsPartition asked, ListOffsetsResponse.ListOffsetsPartitionResponse answer)
{
    public string Topic => topic;

    public int Partition => asked.PartitionIndex;

    public int LeaderEpoch => asked.CurrentLeaderEpoch;

    public long Timestamp => asked.Timestamp;

    /// <summary>Whether the request lists the partition more than once, for which Kafka returns an error.</summary>
    public bool IsAskedTwice { get; set; }

    /// <summary>The replica to query. Set before the lookup.</summary>
    public Replica Replica { get; set; } = null!;

    /// <summary>Whether the leader cannot report the latest offset yet.</summary>
    public bool IsLatestUnknown { get; set; }

    /// <summary>The current error code.</summary>
    public ErrorCode Error => answer.ErrorCode;

    public void Refuse(ErrorCode error) => answer.ErrorCode = error;

    /// <summary>Clears the leader epoch, for versions without that field.</summary>
    public void LeaveEpochOut() => answer.LeaderEpoch = LeaderEpochs.UndefinedEpoch;

    /// <summary>Searches the log files. Blocks, so it must run on the lookup loop.</summary>
    public void LookUp(ReadLimit limit)
    {
        try
        {
            var found = Read(out var view);
            if (found is { } record && record.Offset < view.OffsetOf(limit))
            {
                Answer(record);
            }
            else if (Replica.Failure is { } failure)
            {
                // The log was closed during the lookup, so the empty result is not reliable.
                Refuse(failure.Error);
            }
            else if (IsLatestUnknown)
            {
                Refuse(ErrorCode.OffsetNotAvailable);
            }
            else
            {
                Answer(null);
            }
        }
        catch (IOException e)
        {
            Replica.ReadFailed(e);
            Refuse(ErrorCode.KafkaStorageError);
        }
    }

    private TimestampedOffset? Read(out LogView view)
    {
        while (true)
        {
            view = Replica.View;
            var found = Timestamp == SpecialOffsets.MaxTimestamp
                ? LogLookup.MaxTimestamp(view)
                : LogLookup.ByTimestamp(view, Timestamp);

            // The matching segment may have been deleted or compacted meanwhile. In that case, retry with the current view.
            if (found is not null || Replica.View.HasAllOf(view))
            {
                return found;
            }
        }
    }

    /// <summary>Sets the result. Null means that there is no matching record.</summary>
    public void Answer(TimestampedOffset? found)
    {
        if (found is { } record)
        {
            answer.Timestamp = record.TimestampMs;
            answer.Offset = record.Offset;
            answer.LeaderEpoch = record.LeaderEpoch;
        }
    }
}

/// <summary>
/// The distinct partitions of a ListOffsets request, grouped by topic in request order. Owned by the connection's loop, and then by the
/// lookup loop.
/// </summary>
internal sealed class OffsetQuestions
{
    private OffsetQuestions()
    {
    }

    public List<OffsetQuestion> All { get; } = [];

    /// <summary>The response that contains the results of all lookups.</summary>
    public ListOffsetsResponse Response { get; } = new();

    public static OffsetQuestions Of(ListOffsetsRequest request)
    {
        var questions = new OffsetQuestions();
        var topics = new Dictionary<string, ListOffsetsResponse.ListOffsetsTopicResponse>(StringComparer.Ordinal);
        var known = new Dictionary<(string Topic, int Partition), OffsetQuestion>();
        foreach (var topic in request.Topics)
        {
            foreach (var asked in topic.Partitions)
            {
                if (known.TryGetValue((topic.Name, asked.PartitionIndex), out var first))
                {
                    first.IsAskedTwice = true;
                    continue;
                }

                if (!topics.TryGetValue(topic.Name, out var answers))
                {
                    answers = new() { Name = topic.Name };
                    topics.Add(topic.Name, answers);
                    questions.Response.Topics.Add(answers);
                }

                var answer = new ListOffsetsResponse.ListOffsetsPartitionResponse { PartitionIndex = asked.PartitionIndex };
                var question = new OffsetQuestion(topic.Name, asked, answer);
                answers.Partitions.Add(answer);
                known.Add((topic.Name, asked.PartitionIndex), question);
                questions.All.Add(question);
            }
        }

        return questions;
    }

    /// <summary>Clears the leader epochs, for versions without that field.</summary>
    public void LeaveEpochsOut() => All.ForEach(question => question.LeaveEpochOut());

    /// <summary>Replaces an error code that the request's version does not support.</summary>
    public void Replace(ErrorCode error, ErrorCode instead)
    {
        foreach (var question in All)
        {
            if (question.Error == error)
            {
                question.Refuse(instead);
            }
        }
    }
}
