using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Handlers.Partitions;
using Barnabas.Broker.Network;
using Barnabas.Broker.Traffic;
using Barnabas.Cluster.Shares;
using Barnabas.Cluster.Shares.Delivery;
using Barnabas.Cluster.Shares.Sessions;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Shares;

/// <summary>
/// One ShareFetch request. Its response is encoded here instead of by the generated message, so that the records are sent as file slices.
/// Owned by its shard's loop once submitted.
/// </summary>
internal sealed class ShareFetchCall(
    Request request,
    ShareShard shard,
    PartitionFinder partitions,
    ShareFetchRequest message,
    BrokerTraffic? traffic
) : ShareRequest(request, shard, partitions, message.GroupId!, message.MemberId!, message.ShareSessionEpoch)
{
    private const byte NoTaggedFields = 0;

    /// <inheritdoc/>
    protected override void Respond()
    {
        Request.Unpark();
        if (Error != ErrorCode.None)
        {
            Request.Complete(new ShareFetchResponse { ErrorCode = Error });
            return;
        }

        var reply = Request.Reply;
        reply.WriteInt32(0);
        WriteError(reply, default);
        reply.WriteInt32(LockDurationMs);
        var topics = Parts.ToLookup(part => part.TopicId);
        WriteLength(reply, topics.Count);
        foreach (var topic in topics)
        {
            reply.WriteUuid(topic.Key);
            WriteLength(reply, topic.Count());
            foreach (var part in topic)
            {
                WritePartition(reply, part);
            }

            reply.WriteUInt8(NoTaggedFields);
        }

        WriteLength(reply, Leaders.Count);
        foreach (var leader in Leaders)
        {
            reply.WriteInt32(leader.NodeId);
            WriteText(reply, leader.Endpoint!.Host);
            reply.WriteInt32(leader.Endpoint.Port);
            WriteText(reply, leader.Rack);
            reply.WriteUInt8(NoTaggedFields);
        }

        reply.WriteUInt8(NoTaggedFields);
        Request.Complete();
    }

    // The compact encoding reserves 0 for null.
    private static void WriteLength(ByteWriter reply, int length) => reply.WriteUVarInt((uint)(length + 1));

    private static void WriteText(ByteWriter reply, string? text)
    {
        WriteLength(reply, text is null ? -1 : Encoding.UTF8.GetByteCount(text));
        reply.WriteUtf8(text ?? "");
    }

    private static void WriteError(ByteWriter reply, ShareError error)
    {
        reply.WriteInt16((short)error.Code);
        WriteText(reply, error.Message);
    }

    private void WritePartition(ByteWriter reply, ShareCallPart part)
    {
        var leader = FindLeaderHint(part, part.FetchError.Code) ?? FindLeaderHint(part, part.AcknowledgeError.Code);
        reply.WriteInt32(part.Partition);
        WriteError(reply, part.FetchError);
        WriteError(reply, part.AcknowledgeError);
        reply.WriteInt32(leader?.NodeId ?? 0);
        reply.WriteInt32(leader?.Epoch ?? 0);
        reply.WriteUInt8(NoTaggedFields);
        WriteLength(reply, part.Acquisition?.SizeBytes ?? 0);
        if (part is { Acquisition: { } acquisition, Replica: { } replica })
        {
            traffic?.GetTopic(replica).RecordFetch(acquisition.SizeBytes, ErrorCode.None);
            foreach (var slice in acquisition.Slices)
            {
                Request.AddSlice(reply.Length, slice.Data, slice.Position, slice.Length, slice.Lease, replica.OnReadFailed);
            }

            WriteLength(reply, acquisition.Ranges.Count);
            foreach (var range in acquisition.Ranges)
            {
                reply.WriteInt64(range.FirstOffset);
                reply.WriteInt64(range.LastOffset);
                reply.WriteInt16(range.DeliveryCount);
                reply.WriteUInt8(NoTaggedFields);
            }
        }
        else
        {
            WriteLength(reply, 0);
        }

        reply.WriteUInt8(NoTaggedFields);
    }
}
