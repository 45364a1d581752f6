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
    public void Run(Action done)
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
        context.Local.DescribePartitions(context.Config.Name, topics, reports =>
            SyncContext.ForEach(topics, (topic, next) => Advance(topic, reports[topic.Image.Id], next), () => StoreEnds(done))
        );
    }

    private void Advance(MirrorTopic topic, Mirrored?[] reports, Action done)
    {
        var settings = topic.Settings;
        var current = reports.OfType<Mirrored>().Where(report => (MirrorState)report.State == settings.State).ToList();
        var isSettled = current.Count(report => report.IsSettled) == reports.Length;

        // The stored offsets are identified only by their positions.
        Check.That(!isSettled || current.Select(report => report.Partition).SequenceEqual(Enumerable.Range(0, reports.Length)));
        if (settings.State != MirrorState.Promoting && current.Find(report => report.IsFailed) is { } failed)
        {
            context.Fail(topic, failed.Error, done);
        }
        else if (settings.State == MirrorState.Mirroring && current.Count(report => report.CaughtUpAgeMs >= 0) == reports.Length)
        {
            StoreCaughtUpTime(topic, context.Local.Loop.NowWallMs - current.Max(report => report.CaughtUpAgeMs), done);
        }
        else if (isSettled && settings.State == MirrorState.Truncating)
        {
            SetState(topic, MirrorState.Mirroring, [], done);
        }
        else if (isSettled && settings is { State: MirrorState.Promoting, Ends.Count: 0 })
        {
            _stopped.Add((topic, [.. current.Select(report => report.LogEndOffset)]));
            done();
        }
        else if (
            isSettled
            && settings.State == MirrorState.Promoting
            && current.TrueForAll(report => report.OpenTransactions.Count == 0 && report.LogEndOffset >= settings.GetEnd(report.Partition))
        )
        {
            SetState(topic, MirrorState.Promoted, FormatOffsets(PromotedEndsKey, current.Select(report => report.LogEndOffset))!, done);
        }
        else
        {
            done();
        }
    }

    // The offsets of a failed topic in the source may refer to other records, so they are not synchronized again.
    private void StoreEnds(Action done)
    {
        var healthy = _stopped.Select(stopped => stopped.Topic).Where(topic => topic.Settings.Reason is null).ToList();
        var isEnded = false;
        var timeout = default(LoopTimer);
        var sync = new SyncContext(context.Local, context.Source, context.Config, () => !isEnded && context.IsActive());
        timeout = new LoopTimer(context.Local.Loop, () =>
        {
            // The promotion may also be forced while it waits.
            if (healthy.Exists(topic => context.Local.Image.Configs.FindMirrorTopic(topic.Name) is not { IsForced: false }))
            {
                End("the source does not respond");
            }
            else
            {
                timeout!.Set(ForcedSyncTimeoutMs);
            }
        });
        timeout.Set(ForcedSyncTimeoutMs);
        if (healthy.Count == 0)
        {
            End(null);
        }
        else
        {
            groups.Run(sync, healthy, () => End(sync.Result.Error));
        }

        void End(string? error)
        {
            if (isEnded)
            {
                return;
            }

            isEnded = true;
            timeout!.Cancel();
            var ready = _stopped.FindAll(stopped => error is null || stopped.Topic.Settings is { Reason: not null } or { IsForced: true });
            context.Result.AddError(ready.Count == _stopped.Count ? null : $"the promotion waits for the group offsets: {error}");
            KeepNotes(ready.ConvertAll(stopped => stopped.Topic), sync.Result, error);
            SyncContext.ForEach(
                ready,
                (stopped, next) => context.SetConfigs(stopped.Topic, FormatOffsets(EndsKey, stopped.Ends)!, _ => next()),
                done
            );
        }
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

    private void StoreCaughtUpTime(MirrorTopic topic, long timeMs, Action done)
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
            context.SetConfigs(topic, [new(CaughtUpKey, Math.Max(1, timeMs).ToString(CultureInfo.InvariantCulture))], _ => done());
        }
        else
        {
            done();
        }
    }

    private void SetState(MirrorTopic topic, MirrorState state, IEnumerable<KeyValuePair<string, string?>> values, Action done) =>
        context.SetConfigs(topic, values.Append(new(StateKey, FormatState(state))), isSet =>
        {
            if (isSet)
            {
                context.Local.Broker.Log.Info(
                    "mirror",
                    $"the topic '{topic.Name}' of the mirror '{context.Config.Name}' is {FormatState(state)}"
                );
            }

            done();
        });
}
