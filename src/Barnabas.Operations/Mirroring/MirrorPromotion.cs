using System.Diagnostics;
using System.Globalization;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Operations.Text;
using Barnabas.Protocol;
using Barnabas.Protocol.Mirroring;

namespace Barnabas.Operations.Mirroring;

/// <summary>
/// Makes mirror topics writable. The brokers complete a promotion once it has begun, and a repeated run promotes the remaining topics.
/// Immutable.
/// </summary>
/// <param name="mirrors">The target cluster.</param>
/// <param name="name">The mirror's name.</param>
/// <param name="selects">Returns whether a topic is to be promoted.</param>
internal sealed class MirrorPromotion(MirrorAdmin mirrors, string name, Predicate<string> selects)
{
    private const string Force = "add --force to promote what this cluster has";

    /// <summary>Whether the promotion proceeds without the source, at the price of the records that are not mirrored.</summary>
    public bool IsForced { get; init; }

    /// <summary>For how long the source must have received no record, unless the promotion is forced.</summary>
    public required TimeSpan IdleTime { get; init; }

    /// <summary>
    /// Returns a topic's last known lag, and the milliseconds since its last contact with the source. Null means unknown. The figures no
    /// longer change once the promotion has begun.
    /// </summary>
    public static (long? Lag, long? ContactMs) GetLoss(MirrorTopic topic) =>
        IsWaiting(topic)
            ? (topic.LastKnownLag, topic.SourceAgeMs)
            : (topic.Settings.LastLag is >= 0 and var lag ? lag : null, topic.Settings.LastContactMs is >= 0 and var ms ? ms : null);

    /// <summary>Returns the selected topics, including those that are already promoted.</summary>
    public List<MirrorTopic> Select(MirrorStatus status) => [.. status.Topics.Where(topic => selects(topic.Name))];

    /// <summary>Returns whether the source has just responded for a selected topic.</summary>
    public bool IsSourceAlive(MirrorStatus status) =>
        Select(status).Exists(topic => topic is { Problem: null, SourceAgeMs: < SourceConfirmation.MaxAgeMs });

    /// <summary>Returns what prevents the promotion and does not end by waiting.</summary>
    public IEnumerable<string> FindProblems(MirrorStatus status)
    {
        var topics = Select(status);
        if (!IsForced && status.Definition.IsPaused && topics.Exists(topic => topic.State == MirrorState.Mirroring))
        {
            yield return $"the mirror is paused, so it may lack records; run 'barnabas mirror resume {name}', or {Force}";
        }

        if (
            !IsForced
            && topics.Exists(IsWaiting)
            && status.GetLines().Find(line => line.State == MirrorStatusLine.Skipped && selects(line.Topic!)) is { } skipped
        )
        {
            yield return $"this cluster lacks the source's topic {skipped.Topic} ({skipped.Note}); omit it with --topics, or {Force}";
        }

        foreach (var schedule in status.Topics.Where(topic => IsWaiting(topic) && !selects(topic.Name) && !IsForced))
        {
            if (topics.Find(topic => topic.Name == schedule.ScheduleTarget && IsWaiting(topic)) is { } target)
            {
                yield return $"topic {target.Name} would miss the records that the source releases from {schedule.Name}; "
                    + $"add {schedule.Name} to --topics, or {Force}";
            }
        }

        if (
            !IsForced
            && topics.Exists(IsWaitingRegistry)
            && status.Topics.FirstOrDefault(topic => IsWaiting(topic) && !selects(topic.Name)) is { } other
        )
        {
            yield return $"topic {other.Name} would miss the schemas that the source registers later; "
                + $"promote {StateTopics.Schemas} last, or {Force}";
        }

        foreach (var topic in topics)
        {
            if (topic.State == MirrorState.Truncating || (topic.State == MirrorState.Paused && !IsForced))
            {
                yield return $"topic {topic.Name} is {status.GetState(topic)}; run 'barnabas mirror failback' again first";
            }
            else if (topic.State == MirrorState.Failed && !IsForced)
            {
                yield return $"topic {topic.Name} has failed ({topic.Problem}); {Force}";
            }
            else if (IsWaiting(topic) && !IsForced && status.FindNote(topic.Name) is { } note)
            {
                yield return $"topic {topic.Name} does not match its source ({note}); omit it with --topics, or {Force}";
            }
        }
    }

    /// <summary>
    /// Returns a message for each waiting topic that has a partition without an intact replica: a warning if the promotion is forced, and
    /// otherwise a reason to reject it. A forced promotion must not wait for the result.
    /// </summary>
    public async Task<List<string>> FindDamageAsync(MirrorStatus status, CancellationToken cancellationToken)
    {
        var timeout = TimeSpan.FromSeconds(IsForced ? 2 : 10);
        var topics = Select(status).Where(IsWaiting).Select(topic => topic.Info);
        var damage = await MirrorDamage.ReadAsync(mirrors.Admin, [.. topics], timeout, cancellationToken).ConfigureAwait(false);
        return damage.ConvertAll(each =>
            IsForced
                ? $"{each.Problem}. Consumers stop at the offsets that 'barnabas doctor' names, and a promoted topic cannot be resynced"
                : $"{each.Problem}; unless 'barnabas doctor' shows a repair in progress, start all replicas, "
                    + $"or replace this cluster's copy with 'barnabas mirror resync {name} {each.Topic}', or {Force}"
        );
    }

    /// <summary>Promotes the topics. It waits for as long as the source or a broker needs.</summary>
    /// <param name="onWait">Receives the reason for each wait, many times a second.</param>
    /// <param name="cancellationToken">Ends the wait. Promotions that have begun continue.</param>
    /// <returns>The status before the leaders stopped fetching, and the status after the promotion.</returns>
    /// <exception cref="BarnabasException">A topic fails or is damaged, or the mirror is paused, before the promotion begins.</exception>
    public async Task<(MirrorStatus Before, MirrorStatus After)> RunAsync(Action<string> onWait, CancellationToken cancellationToken)
    {
        var before = await WaitForSourceAsync(IdleTime).ConfigureAwait(false);

        // The brokers may have found damage during the wait.
        if (!IsForced && await FindDamageAsync(before, cancellationToken).ConfigureAwait(false) is [var damage, ..])
        {
            throw new BarnabasException(ErrorCode.PolicyViolation, damage);
        }

        // The source keeps releasing. A destination that stops after its schedule topic has every release that the schedule topic records.
        await PromoteFirstAsync(topic => topic.ScheduleTarget is not null).ConfigureAwait(false);
        if (Select(before).Exists(IsWaitingRegistry))
        {
            // Schemas that stop after the records include every ID of those records.
            await PromoteFirstAsync(topic => topic.Name != StateTopics.Schemas).ConfigureAwait(false);
        }

        var topics = Select(before);
        await BeginAsync(
                topics.Where(topic => IsWaiting(topic) || (IsForced && topic.Settings is { State: MirrorState.Promoting, IsForced: false }))
            )
            .ConfigureAwait(false);
        return (before, await WaitUntilPromotedAsync(topics).ConfigureAwait(false));

        async Task PromoteFirstAsync(Predicate<MirrorTopic> isFirst)
        {
            if (!IsForced && Select(before).FindAll(topic => isFirst(topic) && IsWaiting(topic)) is [_, ..] first)
            {
                await BeginAsync(first).ConfigureAwait(false);
                await WaitUntilPromotedAsync(first).ConfigureAwait(false);
                before = await WaitForSourceAsync(TimeSpan.Zero).ConfigureAwait(false);
            }
        }

        Task<MirrorStatus> WaitForSourceAsync(TimeSpan idleTime)
        {
            var start = Stopwatch.GetTimestamp();
            return mirrors.WaitAsync(
                name,
                status =>
                    FindProblems(status).FirstOrDefault() is { } problem ? throw new BarnabasException(ErrorCode.PolicyViolation, problem)
                    : IsForced ? null
                    : FindObstacle(status, idleTime, status.GetMsSince(start)),
                onWait,
                cancellationToken
            );
        }

        async Task<MirrorStatus> WaitUntilPromotedAsync(List<MirrorTopic> begun)
        {
            var ids = begun.Select(topic => topic.Info.Id).ToHashSet();
            var after = await mirrors
                .WaitAsync(name, status => FindUnfinished(status, ids), onWait, cancellationToken)
                .ConfigureAwait(false);
            await mirrors.WaitUntilWritableAsync(name, ids, cancellationToken).ConfigureAwait(false);
            return after;
        }

        Task BeginAsync(IEnumerable<MirrorTopic> begun)
        {
            var byName = begun.ToDictionary(topic => topic.Name);
            return mirrors.SetStateAsync(byName.Keys, MirrorState.Promoting, topic => GetKeys(byName[topic]), cancellationToken);
        }
    }

    private static bool IsWaiting(MirrorTopic topic) => topic.State is not (MirrorState.Promoting or MirrorState.Promoted);

    private static bool IsWaitingRegistry(MirrorTopic topic) => topic.Name == StateTopics.Schemas && IsWaiting(topic);

    private IEnumerable<KeyValuePair<string, string>> GetKeys(MirrorTopic topic)
    {
        var (lag, contactMs) = GetLoss(topic);
        yield return new(MirrorTopicSettings.LastLagKey, (lag ?? -1).ToString(CultureInfo.InvariantCulture));
        yield return new(MirrorTopicSettings.LastContactKey, (contactMs ?? -1).ToString(CultureInfo.InvariantCulture));
        if (IsForced)
        {
            yield return new(MirrorTopicSettings.ForcedKey, "true");
        }

        // Such a log differs from the source's. With a reason, the brokers do not copy the source's group offsets.
        if (topic.State == MirrorState.Paused)
        {
            yield return new(MirrorTopicSettings.ReasonKey, "its failback was not complete");
        }
    }

    private string? FindUnfinished(MirrorStatus status, HashSet<Uuid> ids)
    {
        if (status.Topics.FirstOrDefault(topic => ids.Contains(topic.Info.Id) && topic.State != MirrorState.Promoted) is not { } topic)
        {
            return null;
        }

        if (!IsForced && status.Error is { } error)
        {
            return $"the last synchronization of the groups fails: {error}. If the source is lost, add --force";
        }

        return topic.Problem is { } problem ? $"topic {topic.Name}: {problem}" : MirrorAdmin.BrokersAreWorking;
    }

    /// <summary>Returns why a planned promotion waits, or null. The texts have no changing figure, so a log shows each once.</summary>
    internal string? FindObstacle(MirrorStatus status, TimeSpan idleTime, long elapsedMs)
    {
        var topics = Select(status).FindAll(IsWaiting);
        if (topics.Count == 0)
        {
            return null;
        }

        if (status.Error is { } error)
        {
            return $"{error}. If the source is lost, add --force";
        }

        if (topics.Select(FindObstacle).OfType<string>().FirstOrDefault() is { } obstacle)
        {
            return obstacle;
        }

        if (topics.SelectMany(topic => topic.Partitions).Any(each => each.SourceUnchangedMs < idleTime.TotalMilliseconds))
        {
            return $"the source must receive no record for {Wording.Count((long)idleTime.TotalSeconds, "second")}; stop its producers"
                + (topics.Exists(topic => topic.ScheduleTarget is not null) ? ", or lower --idle-seconds if it releases records" : "");
        }

        // Only a synchronization after the start has found all topics and partitions.
        if (!status.IsSynchronizedWithin(elapsedMs) || topics.Exists(topic => !SourceConfirmation.IsCurrent(topic.SourceAgeMs, elapsedMs)))
        {
            return "the source must confirm its state";
        }

        return null;
    }

    private static string? FindObstacle(MirrorTopic topic)
    {
        if (topic.Problem is { } problem)
        {
            return $"topic {topic.Name}: {problem}";
        }

        if (topic.LastKnownLag is null)
        {
            return $"the lag of topic {topic.Name} is not known yet";
        }

        if (topic.LastKnownLag > 0)
        {
            return $"topic {topic.Name} has lag";
        }

        if (topic.Partitions.FirstOrDefault(each => each.OpenTransactions.Count > 0) is { } open)
        {
            return $"producer {open.OpenTransactions[0].ProducerId} has an open transaction in {topic.Name}-{open.Partition} at the source";
        }

        return null;
    }
}
