using Barnabas.App.Output;
using Barnabas.App.Records;
using Barnabas.Base;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Operations.Text;

namespace Barnabas.App.Commands.ProduceConsume;

/// <summary>Sets where a share group starts in the partitions of a command, and finds out when it has finished them. Immutable.</summary>
internal sealed class ShareGroupProgress(Admin admin, string group, TopicPartition[] partitions)
{
    private const string ResetKey = "share.auto.offset.reset",
        Earliest = "earliest",
        Latest = "latest";
    private const int PollMs = 20,
        MaxPolls = 500;

    private readonly ConfigResource _config = ConfigResource.Group(group);

    /// <summary>Checks the group's type. Applies <c>--from</c>, or warns if the group is about to skip existing records.</summary>
    /// <param name="from">The start or the end, or null.</param>
    /// <param name="connection">The connection options, for a suggested command.</param>
    /// <param name="cancellationToken">Canceled by a signal.</param>
    /// <exception cref="ArgumentException">The group has another type.</exception>
    public async Task PrepareAsync(RecordPosition? from, string[] connection, CancellationToken cancellationToken)
    {
        var unstarted = await FindUnstartedAsync(cancellationToken).ConfigureAwait(false);
        if (unstarted.Length == 0)
        {
            return;
        }

        var reset = await FindResetAsync(cancellationToken).ConfigureAwait(false);
        if (from is not null && (from.IsStart ? Earliest : Latest) is var wanted && wanted != reset)
        {
            await SetResetAsync(wanted, cancellationToken).ConfigureAwait(false);
            ErrorOutput.Report($"set {ResetKey}={wanted} for share group {group}");
        }
        else if (
            from is null
            && reset == Latest
            && await FindNonEmptyAsync(unstarted, cancellationToken).ConfigureAwait(false) is [var first, ..]
        )
        {
            var seek = new ShellCommand("group seek", group).With("--topic", first.Topic).With("--to", "start").WithFlag("--execute");
            ErrorOutput.Report(
                $"share group {group} skips the existing records of {first.Topic}, because its {ResetKey} is {Latest}. To read them, stop "
                    + $"its members and run '{seek.Format(connection)}'. For a new group, add --from start"
            );
        }
    }

    /// <summary>Returns whether every record is accepted or archived, by any member.</summary>
    public async Task<bool> IsDrainedAsync(CancellationToken cancellationToken)
    {
        var lags = (await FindLagsAsync(cancellationToken).ConfigureAwait(false)).ToDictionary(lag => lag.Partition);
        if (!partitions.All(partition => lags.GetValueOrDefault(partition) is { End: not null, Lag: null or 0 }))
        {
            return false;
        }

        // A partition has no start offset until its first acknowledgement, so its records wait only if the group does not skip them.
        TopicPartition[] unstarted = [.. partitions.Where(partition => lags[partition].Lag is null)];
        var waiting = await FindNonEmptyAsync(unstarted, cancellationToken).ConfigureAwait(false);
        return waiting.Length == 0
            || await FindResetAsync(cancellationToken).ConfigureAwait(false) switch
            {
                Latest => true,
                Earliest or null => false,
                var byDuration => await HaveNoRecentRecordsAsync(waiting, byDuration, cancellationToken).ConfigureAwait(false),
            };
    }

    private async Task<bool> HaveNoRecentRecordsAsync(TopicPartition[] waiting, string byDuration, CancellationToken cancellationToken)
    {
        var reset = ConsumerOptions.FromProperties([new("auto.offset.reset", byDuration)]).ResetDuration;
        var sinceMs = Math.Max(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - (long)reset.TotalMilliseconds, 0);
        var found = await admin
            .Calls.FindOffsetsAsync(waiting.ToDictionary(partition => partition, _ => sinceMs), admin.Calls.Begin(cancellationToken))
            .ConfigureAwait(false);
        return found.Values.All(each => each.Offset < 0);
    }

    private async Task<IReadOnlyList<GroupLag>> FindLagsAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await admin.Groups.GetLagAsync(group, cancellationToken).ConfigureAwait(false);
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            return [];
        }
    }

    /// <summary>Returns the partitions in which the group has no start offset.</summary>
    private async Task<TopicPartition[]> FindUnstartedAsync(CancellationToken cancellationToken)
    {
        try
        {
            var kind = (await admin.Groups.DescribeAsync(group, cancellationToken).ConfigureAwait(false)).Kind;
            return kind == GroupKind.Share
                ? [.. partitions.Except((await admin.Groups.GetOffsetsAsync(group, cancellationToken).ConfigureAwait(false)).Keys)]
                : throw new ArgumentException(
                    $"{group} is a {$"{kind}".ToLowerInvariant()} group, not a share group; name another group, or remove --share"
                );
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupIdNotFound)
        {
            // Joining creates the group.
            return partitions;
        }
    }

    private async Task<TopicPartition[]> FindNonEmptyAsync(TopicPartition[] candidates, CancellationToken cancellationToken)
    {
        if (candidates.Length == 0)
        {
            return [];
        }

        var starts = await admin.Topics.GetBeginningOffsetsAsync(candidates, cancellationToken).ConfigureAwait(false);
        var ends = await admin.Topics.GetEndOffsetsAsync(candidates, cancellationToken).ConfigureAwait(false);
        return Array.FindAll(candidates, partition => starts[partition] < ends[partition]);
    }

    /// <summary>Returns the group's reset policy, or null if this principal may not read it.</summary>
    private async Task<string?> FindResetAsync(CancellationToken cancellationToken, int? broker = null)
    {
        try
        {
            var entries = await admin.Configs.DescribeAsync(_config, broker, cancellationToken).ConfigureAwait(false);
            return entries.FirstOrDefault(entry => entry.Name == ResetKey)?.Value;
        }
        catch (BarnabasException exception) when (exception.Error == ErrorCode.GroupAuthorizationFailed)
        {
            return null;
        }
    }

    /// <summary>Each partition's leader applies the policy, so the group must not fetch before every broker knows it.</summary>
    private async Task SetResetAsync(string reset, CancellationToken cancellationToken)
    {
        await admin
            .Configs.SetAsync(_config, new Dictionary<string, string?> { [ResetKey] = reset }, cancellationToken)
            .ConfigureAwait(false);
        foreach (var broker in await admin.Calls.GetBrokerIdsAsync(admin.Calls.Begin(cancellationToken)).ConfigureAwait(false))
        {
            for (var polls = 0; (await FindResetAsync(cancellationToken, broker).ConfigureAwait(false) ?? reset) != reset; polls++)
            {
                if (polls == MaxPolls)
                {
                    throw new IOException($"broker {broker} has not applied {ResetKey}={reset} for group {group}; check that broker");
                }

                await Task.Delay(PollMs, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
