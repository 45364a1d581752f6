using Barnabas.Base;
using Barnabas.Base.Seams;

namespace Barnabas.Tests.Cluster.LogManagement.Moves;

/// <summary>Moves whose directory name is taken, or wanted by another topic.</summary>
public sealed class MoveNameTests : IDisposable
{
    private readonly MovesFixture _fixture = new();

    public MoveNameTests()
    {
        _fixture.CreateTopic("t");
        _fixture.Fill(2);
    }

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public void Crash_during_a_move_back_to_an_outdated_copy_loses_no_records()
    {
        _fixture.Disk.Before = (call, path) =>
        {
            if (call == "rename" && Path.GetDirectoryName(path) == _fixture.At("a"))
            {
                throw new DiskAccessException($"{path} is open in another program");
            }
        };
        _fixture.RequestMove(_fixture.B);
        _fixture.Advance(1);
        _fixture.Disk.Before = null;
        Assert.Equal(("t-0", "t-0"), (_fixture.ListDirectory("a").Single(), _fixture.ListDirectory("b").Single()));
        _fixture.Fill(2);

        _fixture.WithholdsResponses = true;
        _fixture.RequestMove(_fixture.A);
        _fixture.Advance(1);
        _fixture.Respond();
        _fixture.Crash();
        _fixture.Start();
        _fixture.Advance(1);
        Assert.Equal(4, _fixture.Find()!.View.LogEndOffset);
        Assert.Contains(_fixture.Reports, report => report.StartsWith("cannot move t-0", StringComparison.Ordinal));
    }

    [Fact]
    public void Creation_waits_for_the_move_of_a_name_in_another_case()
    {
        RestartIgnoringCase();
        _fixture.MoveUntilAssigning(_fixture.B);
        _fixture.RequestMove(_fixture.A, "T");
        _fixture.CreateTopic("T", id: 8);
        Assert.Null(_fixture.Find("T"));

        _fixture.Respond();
        _fixture.Advance(1);
        Assert.Equal(("T-0", "t-0"), (_fixture.ListDirectory("a").Single(), _fixture.ListDirectory("b").Single()));
        Assert.True(MovesFixture.IsComplete(_fixture.Find()!, 2));
    }

    [Fact]
    public void Move_waits_for_the_creation_of_a_name_in_another_case()
    {
        RestartIgnoringCase();
        _fixture.CreateTopic("T", id: 8, pumps: false);
        _fixture.StepUntil(() => _fixture.B.PartitionCount == 1);
        Assert.Equal(ErrorCode.None, _fixture.Replicas.Moves.RequestMove(new("t", 0), _fixture.B.Files.Path));
        Assert.Null(_fixture.Find("T"));
        Assert.Empty(_fixture.InProgress);

        _fixture.StepUntil(() => _fixture.InProgress.Count == 1);
        Assert.NotNull(_fixture.Find("T"));
    }

    // A log directory looks for this spelling to learn whether its disk ignores letter case.
    private void RestartIgnoringCase()
    {
        _fixture.Stop();
        File.AppendAllText(_fixture.At("b/META.PROPERTIES"), "");
        _fixture.Start();
        _fixture.Pump();
    }
}
