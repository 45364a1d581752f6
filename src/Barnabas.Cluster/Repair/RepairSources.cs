using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Partitions;
using Barnabas.Cluster.Reading;
using Barnabas.Log;
using Barnabas.Log.Batches;
using Barnabas.Log.Repair;
using Barnabas.Log.Segments;
using Barnabas.Protocol.Records;

namespace Barnabas.Cluster.Repair;

/// <summary>
/// Reads a partition's batches from its local log, from other replicas and from tiered storage. The last two serve only committed ones.
/// Owned by the loop of its <see cref="DirectoryRepair"/>.
/// </summary>
internal sealed class RepairSources(Replica replica, ProcedureSteps steps, RepairDependencies dependencies)
{
    private const int Tier = -1,
        ReadBytes = 1 << 20,
        MaxDownloadPolls = 200;
    private const long DownloadPollUs = 50_000;

    // A broker ID, or the tier.
    private int? _preferred;

    /// <summary>Whether a broker has denied a fetch since this was last cleared.</summary>
    public bool WasDenied { get; set; }

    /// <summary>Returns whether another copy has a valid batch in a range, and prefers that copy from then on.</summary>
    public async Procedure<bool> FindAsync(DamagedRange damage)
    {
        foreach (var source in ListSources())
        {
            var batches = await ReadAsync(source, damage.FirstOffset);
            if (Verify(batches).ValidBytes > 0 && GetBaseOffset(batches) < damage.NextOffset)
            {
                _preferred = source;
                return true;
            }
        }

        return false;
    }

    /// <summary>Continues a rebuild from the first source that can. Returns false if none can.</summary>
    /// <exception cref="IOException">The new segment cannot be written.</exception>
    public async Procedure<bool> ContinueAsync(SegmentRebuild rebuild)
    {
        await steps.YieldAsync();
        if (AppendLocal(rebuild))
        {
            return true;
        }

        foreach (var source in ListSources())
        {
            if (rebuild.Append(await ReadAsync(source, rebuild.NextOffset)) > 0 || rebuild.IsComplete)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Reads the leader's whole local log, and returns whether it is intact, or null if this broker may not read it. A copy would stop at
    /// the leader's own damage, and leave the partition with one replica less.
    /// </summary>
    public async Procedure<bool?> VerifyAsync(int leaderId)
    {
        var (offset, endOffset) = (replica.View.LocalLogStartOffset, long.MaxValue);
        while (offset < endOffset)
        {
            var response = await FetchAsync(leaderId, offset);
            var verified = Verify(response.Batches);
            if (response.Error == ErrorCode.TopicAuthorizationFailed)
            {
                return null;
            }

            if (response.Error != ErrorCode.None || !verified.IsValid || replica.State.LeaderId != leaderId || replica.HasEnded)
            {
                return false;
            }

            // The log can end with unused offsets.
            if (verified.NextOffset <= offset)
            {
                return response.Batches.Length == 0;
            }

            (offset, endOffset) = (Math.Max(verified.NextOffset, response.LogStartOffset), Math.Min(endOffset, response.HighWatermark));
        }

        return true;
    }

    private static BatchVerifier Verify(byte[] batches)
    {
        var verifier = new BatchVerifier(0, long.MaxValue);
        verifier.Append(batches);
        return verifier;
    }

    private static long GetBaseOffset(byte[] batches) => RecordBatchHeader.TryRead(batches, out var first) ? first.BaseOffset : 0;

    private static void Copy(FileSlice slice, ByteWriter output)
    {
        slice.ReadExactly(output.GetSpan(slice.Length)[..slice.Length]);
        output.Advance(slice.Length);
    }

    private List<int> ListSources()
    {
        var image = dependencies.Metadata.Image;
        var peers = image.Topics.Find(replica.TopicId)?.Find(replica.Partition.Partition)?.Replicas ?? [];
        return [.. peers.Where(id => id != dependencies.NodeId && image.IsActive(id)).Append(Tier).OrderBy(id => id != _preferred)];
    }

    private bool AppendLocal(SegmentRebuild rebuild)
    {
        using var bytes = new ByteWriter();
        PartitionReader.Copy(replica, new ReadRange(rebuild.NextOffset, ReadBytes, ReadLimit.LogEnd), slice => Copy(slice, bytes));
        return rebuild.Append(bytes.Written) > 0 || rebuild.IsComplete;
    }

    private async Procedure<PeerBatches> FetchAsync(int brokerId, long offset)
    {
        var response = await steps.FromCallback<PeerBatches>(done => dependencies.Fetch(brokerId, replica, offset, done));
        WasDenied |= response.Error == ErrorCode.TopicAuthorizationFailed;
        return response;
    }

    private async Procedure<byte[]> ReadAsync(int source, long offset)
    {
        if (source != Tier)
        {
            return (await FetchAsync(source, offset)).Batches;
        }

        for (var polls = 0; polls < MaxDownloadPolls; polls++)
        {
            if (ReadTier(offset) is { } batches)
            {
                return batches;
            }

            await steps.DelayAsync(DownloadPollUs);
        }

        return [];
    }

    // Returns null during a download.
    private byte[]? ReadTier(long offset)
    {
        var range = new ReadRange(offset, ReadBytes, ReadLimit.HighWatermark, Load: RemoteLoad.Chunk);
        if (PartitionReader.FindRemote(replica) is not { } remote || remote.ReadCopy(replica.View, range, out var slice) is not { } result)
        {
            return [];
        }

        if (result.Status != ReadStatus.Completed || slice.Bytes.IsEmpty)
        {
            return result is { IsPending: true, Error: ErrorCode.None } ? null : [];
        }

        var batches = new byte[slice.Bytes.Length];
        slice.Bytes.ReadExactly(batches);
        slice.Bytes.Release();
        return batches;
    }
}
