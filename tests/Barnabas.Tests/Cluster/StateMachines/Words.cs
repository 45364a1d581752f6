using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Base.Seams;
using Barnabas.Cluster.StateMachines;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Tests.Cluster.StateMachines;

/// <summary>A loop host with a manual clock, which runs loops on the test's thread when requested.</summary>
internal sealed class ManualLoopHost : ILoopHost, IClock
{
    private readonly List<Loop> _scheduled = [];

    public long WallMs => 1_000;

    public long MonotonicUs { get; set; } = 1_000_000;

    public void Schedule(Loop loop) => _scheduled.Add(loop);

    public void DueChanged(Loop loop) { }

    public void Run(Loop loop)
    {
        if (_scheduled.Remove(loop))
        {
            loop.RunTurn();
        }
    }

    public void OnLoop(Loop loop, Action action, bool drain = true)
    {
        loop.PostOrRun(new ActionTask(action));
        if (drain)
        {
            Drain();
        }
    }

    public void Drain()
    {
        while (_scheduled.Count > 0)
        {
            Run(_scheduled[0]);
        }
    }
}

/// <summary>A record of the test state machine.</summary>
internal sealed record Word(string Text);

/// <summary>A state machine that stores each replayed word with its offset.</summary>
internal sealed class Words : IStateMachine<Word>
{
    public List<string> Replayed { get; } = [];

    public int Loads { get; private set; }

    public void Replay(in Word record, long offset) => Replayed.Add($"{offset} {record.Text}");

    public void Reset() => Replayed.Clear();

    public void OnLoaded(long nowMs) => Loads++;

    public void OnUnloaded(ErrorCode error) { }
}

/// <summary>Appends words and records the result.</summary>
internal sealed class AppendWordsOperation(StateMachineHost<Words, Word> host, string[] words) : Operation<Words, Word>
{
    public ErrorCode? Result { get; private set; }

    public override void Decide(Words stateMachine, Decision<Word> decision, long nowMs)
    {
        Assert.Equal(StateMachineStatus.Active, host.State);
        foreach (var word in words)
        {
            decision.Add(new Word(word));
        }
    }

    protected override void OnCompleted(ErrorCode error) => Result = error;
}

/// <summary>Encodes words as keys. The empty word is skipped on reading, and "broken" is malformed.</summary>
internal sealed class WordCodec : RecordCodec<Word>
{
    /// <summary>A word that cannot be encoded.</summary>
    public const string Unencodable = "unsayable";

    public override void Write(Word record, long nowMs, RecordBatchBuilder batch) =>
        batch.Append(
            nowMs,
            record.Text == Unencodable
                ? throw new UnsupportedVersionException("no way to say it")
                : System.Text.Encoding.UTF8.GetBytes(record.Text),
            OptionalBytes.Null
        );

    public override Word? Read(in Barnabas.Protocol.Records.Record record, in RecordBatchHeader header)
    {
        var text = System.Text.Encoding.UTF8.GetString(record.Key.Span);
        return text switch
        {
            "" => null,
            "broken" => throw new MalformedException("a broken word"),
            _ => new Word(header.IsTransactional ? $"{text} of {header.ProducerId}" : text),
        };
    }

    public override Word ReadTransactionEnd(long producerId, bool isCommit) => new($"{(isCommit ? "commit" : "abort")} {producerId}");
}
