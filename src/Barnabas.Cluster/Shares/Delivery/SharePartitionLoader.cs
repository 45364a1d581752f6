using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Cluster.Groups.Share;
using Barnabas.Log.Lookups;

namespace Barnabas.Cluster.Shares.Delivery;

/// <summary>
/// Reads the stored state of a share partition, and applies <c>share.auto.offset.reset</c> if that state has no start offset. It retries
/// while the coordinator is unavailable, because clients treat that error in a fetch as fatal. Owned by its shard's loop.
/// </summary>
internal sealed class SharePartitionLoader(SharePartition partition, LocalShareGroup group)
{
    private const int RetryMs = 100;

    private Loop Loop => group.Shard.Loop;

    public void Start() => group.Shard.Dependencies.SendState(
        ShareStateRequest.Read(partition.Key, partition.LeaderEpoch), state => Loop.Post(new ActionTask(() => OnRead(state))));

    private void OnRead(ShareStateResult state)
    {
        var (view, settings) = (partition.Replica.View, group.Settings);
        if (!partition.VerifyLeadership())
        {
            return;
        }

        if (state.IsUnavailable)
        {
            RetryLater(Start);
        }
        else if (state.Error != ErrorCode.None)
        {
            partition.Close(SharePartition.Translate(state));
        }
        else if (state.StartOffset >= 0 || settings.OffsetReset == ShareOffsetReset.Earliest)
        {
            partition.OnLoaded(state, state.StartOffset >= 0 ? state.StartOffset : view.LogStartOffset, mustStoreStart: false);
        }
        else if (!view.HasHighWatermarkInEpoch(partition.LeaderEpoch))
        {
            // A new leader's high watermark can be below the true latest offset.
            RetryLater(() => OnRead(state));
        }
        else if (settings.OffsetReset == ShareOffsetReset.Latest)
        {
            partition.OnLoaded(state, view.HighWatermark, mustStoreStart: true);
        }
        else
        {
            var timestampMs = Math.Max(0, Loop.NowWallMs - settings.OffsetResetDurationMs);
            group.Shard.Dependencies.RunInBackground(new ActionTask(() => FindByTimestamp(state, timestampMs)));
        }
    }

    // Runs in the background.
    private void FindByTimestamp(ShareStateResult state, long timestampMs)
    {
        var replica = partition.Replica;
        long? offset = null;
        try
        {
            var view = replica.View;
            var found = LogLookup.ByTimestamp(view, timestampMs)?.Offset;
            offset = replica.View.ContainsAllSegments(view) ? Math.Min(found ?? long.MaxValue, view.HighWatermark) : null;
        }
        catch (IOException e)
        {
            replica.ReadFailed(e);
        }

        Loop.Post(new ActionTask(() =>
        {
            if (offset is null)
            {
                RetryLater(() => OnRead(state));
            }
            else if (partition.VerifyLeadership())
            {
                partition.OnLoaded(state, offset.Value, mustStoreStart: true);
            }
        }));
    }

    private void RetryLater(Action step) => new LoopTimer(Loop, () =>
    {
        if (partition.VerifyLeadership())
        {
            step();
        }
    }).Set(RetryMs);
}
