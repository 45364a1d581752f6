using System.Globalization;
using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Mirroring.Synchronizing.Groups;
using Barnabas.Messages;
using Barnabas.Protocol.Mirroring;
using static Barnabas.Protocol.Mirroring.MirrorTopicSettings;

namespace Barnabas.Broker.Mirroring.Synchronizing;

using Mirrored = DescribeStatisticsResponse.Mirrored;

/// <summary>
/// Moves a mirror's topics to their next states, based on the reports of their leaders: fails them, completes truncations, and takes the
/// next step of promotions. Used once. Owned by the mirrors' loop.
/// </summary>
internal sealed class TopicTransitions(SyncContext context, GroupSynchronizer groups, PromotionNotes notes)
{
    /// <summary>How long a forced promotion waits for the source's group offsets.</summary>
    private const long ForcedSyncTimeoutMs = 3_000;

    /// <summary>Limits the metadata writes for a compacted topic with a short <c>delete.retention.ms</c>.</summary>
    private const long MinCaughtUpIntervalMs = 60_000;

    private readonly List<(MirrorTopic Topic, long[] Ends)> _stopped = [];

    /// <summary>Takes at most one step for each topic.</summary>
    public async Procedure RunAsync()
    {
        var topics = MirrorTopic
            .FindAll(context.Local.Image, context.Config.Name)
            .FindAll(topic =>
                topic.Settings.State switch
                {
                    MirrorState.Mirroring => !context.Config.IsPaused,
                    var state => state is MirrorState.Promoting or MirrorState.Truncating,
                }
            );
        var reports = await context.Local.DescribePartitionsAsync(context.Config.Name, topics);
        await Procedure.ForEach(topics, topic => AdvanceAsync(topic, reports[topic.Image.Id]));
        await StoreEndsAsync();
    }

    private async Procedure AdvanceAsync(MirrorTopic topic, Mirrored?[] reports)
    {
        var settings = topic.Settings;
        var current = reports.OfType<Mirrored>().Where(report => (MirrorState)report.State == settings.State).ToList();
        var isSettled = current.Count(report => report.IsSettled) == reports.Length;

        // The stored offsets are identified only by their positions.
        Check.That(!isSettled || current.Select(report => report.Partition).SequenceEqual(Enumerable.Range(0, reports.Length)));
        if (settings.State != MirrorState.Promoting && current.Find(report => report.IsFailed) is { } failed)
        {
            // A deposed leader lacks the records that its successor has mirrored, and may find them deleted in the source.
            if (
                await context.Local.IsImageCurrentAsync()
                && context.Local.Image.Topics.Find(topic.Image.Id)?.Find(failed.Partition)?.LeaderEpoch == failed.LeaderEpoch
            )
            {
                await context.FailAsync(topic, failed.Error);
            }
        }
        else if (settings.State == MirrorState.Mirroring && current.Count(report => report.CaughtUpAgeMs >= 0) == reports.Length)
        {
            await StoreCaughtUpTimeAsync(topic, context.Local.Loop.NowWallMs - current.Max(report => report.CaughtUpAgeMs));
        }
        else if (isSettled && settings.State == MirrorState.Truncating)
        {
            await SetStateAsync(topic, MirrorState.Mirroring, []);
        }
        else if (isSettled && settings is { State: MirrorState.Promoting, Ends.Count: 0 })
        {
            _stopped.Add((topic, [.. current.Select(report => report.LogEndOffset)]));
        }
        else if (
            isSettled
            && settings.State == MirrorState.Promoting
            && current.TrueForAll(report => report.OpenTransactions.Count == 0 && report.LogEndOffset >= settings.GetEnd(report.Partition))
        )
        {
            await SetStateAsync(
                topic,
                MirrorState.Promoted,
                FormatOffsets(PromotedEndsKey, current.Select(report => report.LogEndOffset))!
            );
        }
    }

    // The offsets of a failed topic in the source may refer to other records, so they are not synchronized again.
    private async Procedure StoreEndsAsync()
    {
        var healthy = _stopped.Select(stopped => stopped.Topic).Where(topic => topic.Settings.Reason is null).ToList();
        var (result, error) = healthy.Count == 0 ? (new SyncResult(), null) : await SynchronizeGroupsAsync(healthy);
        var ready = _stopped.FindAll(stopped => error is null || stopped.Topic.Settings is { Reason: not null } or { IsForced: true });
        context.Result.AddError(ready.Count == _stopped.Count ? null : $"the promotion waits for the group offsets: {error}");
        KeepNotes(ready.ConvertAll(stopped => stopped.Topic), result, error);
        await Procedure.ForEach(ready, stopped => context.SetConfigsAsync(stopped.Topic, FormatOffsets(EndsKey, stopped.Ends)!));
    }

    private async Procedure<(SyncResult Result, string? Error)> SynchronizeGroupsAsync(List<MirrorTopic> topics)
    {
        var isAbandoned = false;
        var sync = new SyncContext(context.Local, context.Source, context.Config, () => !isAbandoned && context.IsActive());
        var synchronization = groups.RunAsync(sync, topics);
        while (!isAbandoned && !await synchronization.WaitAsync(ForcedSyncTimeoutMs))
        {
            // The promotion may also be forced while it waits.
            isAbandoned = topics.Exists(topic => context.Local.Image.Configs.FindMirrorTopic(topic.Name) is not { IsForced: false });
        }

        return (sync.Result, isAbandoned ? "the source does not respond" : sync.Result.Error);
    }

    private void KeepNotes(List<MirrorTopic> topics, SyncResult result, string? error)
    {
        if (topics.Count == 0)
        {
            return;
        }

        foreach (var topic in topics.Where(topic => error is not null || topic.Settings.Reason is not null))
        {
            foreach (var group in groups.FindUncopied(topic))
            {
                result.AddNote(
                    "",
                    $"the group '{group}' may lack offsets of '{topic.Name}', and would then start at its reset position; "
                        + "check it with 'barnabas group lag GROUP' before its consumers start"
                );
            }
        }

        var texts = result
            .Notes.Select(note => note.Text)
            .Concat(error is null ? [] : [$"the group offsets were not all synchronized: {error}"])
            .Select(text => $"at the promotion, {text}")
            .ToList();
        topics.ForEach(topic => notes.Set(topic.Name, texts));

        // A restart loses the notes.
        texts.ForEach(text => context.Local.Broker.Log.Info("mirror", $"the mirror '{context.Config.Name}': {text}"));
    }

    private async Procedure StoreCaughtUpTimeAsync(MirrorTopic topic, long timeMs)
    {
        var log = context.Local.Broker.Live.GetLogConfig(context.Local.Image, topic.Name);
        if (
            topic.Settings.CaughtUpMs == 0
            || (
                log.Cleanup.HasFlag(Log.CleanupPolicy.Compact)
                && timeMs - topic.Settings.CaughtUpMs > Math.Max(MinCaughtUpIntervalMs, log.DeleteRetentionMs / 10)
            )
        )
        {
            await context.SetConfigsAsync(topic, [new(CaughtUpKey, Math.Max(1, timeMs).ToString(CultureInfo.InvariantCulture))]);
        }
    }

    private async Procedure SetStateAsync(MirrorTopic topic, MirrorState state, IEnumerable<KeyValuePair<string, string?>> values)
    {
        if (await context.SetConfigsAsync(topic, values.Append(new(StateKey, FormatState(state)))))
        {
            context.Local.Broker.Log.Info(
                "mirror",
                $"the topic '{topic.Name}' of the mirror '{context.Config.Name}' is {FormatState(state)}"
            );
        }
    }
}
