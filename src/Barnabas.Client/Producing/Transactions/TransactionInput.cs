using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Client.Consuming;
using Barnabas.Client.Consuming.Offsets;

namespace Barnabas.Client.Producing.Transactions;

/// <summary>
/// The consumer whose records a transaction makes others of: its offsets are committed with it, or it goes back. Owned by whoever has the
/// transaction; the consumer's state is only touched on its loop.
/// </summary>
internal sealed class TransactionInput
{
    private const int RestMs = 20;

    private readonly ConsumerCore _consumer;
    private List<DoneOffset>? _sent;

    /// <exception cref="InvalidOperationException">The consumer has no group, or commits by itself.</exception>
    public TransactionInput(ConsumerCore consumer) => _consumer = consumer.Settings is { Member: not null, CommitIntervalMs: <= 0 }
        ? consumer
        : throw new InvalidOperationException("A consumer whose offsets belong to a transaction needs a group, and must not commit by itself: "
            + "set its group.id, and enable.auto.commit=false.");

    /// <summary>Sends along what is done, the record in hand included; once, whatever the commit then meets.</summary>
    public async Task SendAsync(TransactionManager manager, Transaction transaction)
    {
        if (_sent is not null)
        {
            return;
        }

        _consumer.FinishRecord();

        // Of a partition that nothing was read of there is nothing to say: it may go to another member meanwhile.
        var (group, done) = await _consumer.CallAsync(
            () => (Reader(), _consumer.Commits.Ledger.Open().FindAll(each => each.Offset != each.Run.Start))).ConfigureAwait(false);
        if (done.Count > 0)
        {
            await manager.SendOffsetsAsync(
                transaction, group, [.. done.Select(each => new KeyValuePair<TopicPartition, long>(each.Run.At, each.Offset))],
                (refused, error) => FindNextAsync(done, refused, error)).ConfigureAwait(false);
        }

        _sent = done;
    }

    /// <summary>The transaction is committed, and the offsets with it.</summary>
    public void Confirm() => _consumer.Loop.PostOrRun(new ActionTask(() => _sent?.ForEach(done => _consumer.Commits.Ledger.Confirm(done))));

    /// <summary>What was read since the last commit is read again.</summary>
    public Task GoBackAsync() => _consumer.CallAsync(() =>
    {
        foreach (var (at, offset) in _consumer.Commits.Ledger.Committed())
        {
            _consumer.Seek(at, offset);
        }

        return true;
    });

    private ConsumerGroup Reader()
    {
        var settings = _consumer.Settings.Member!;
        var member = _consumer.Group?.Member;
        return new ConsumerGroup(settings.GroupId, member?.Generation ?? -1, member?.MemberId ?? "", settings.InstanceId);
    }

    /// <summary>The group may have gone on to its next generation, in which this member still has what it read. Null when it has not.</summary>
    private async Task<ConsumerGroup?> FindNextAsync(List<DoneOffset> done, ConsumerGroup refused, ErrorCode error)
    {
        if (error is not (ErrorCode.IllegalGeneration or ErrorCode.StaleMemberEpoch or ErrorCode.RebalanceInProgress))
        {
            return null;
        }

        for (var endMs = Environment.TickCount64 + _consumer.Settings.CallTimeoutMs; Environment.TickCount64 < endMs;)
        {
            var now = await _consumer.CallAsync(() =>
            {
                if (_consumer.Group?.Member is { } member && member.Generation == refused.Generation)
                {
                    member.Refused(error);
                }

                return done.Exists(each => each.Run.IsVoid) ? null : Reader();
            }).ConfigureAwait(false);
            if (now is null || now.Generation != refused.Generation)
            {
                return now;
            }

            await Task.Delay(RestMs).ConfigureAwait(false);
            if (error == ErrorCode.RebalanceInProgress)
            {
                return now;
            }
        }

        return null;
    }
}
