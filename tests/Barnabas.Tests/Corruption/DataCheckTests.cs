using Barnabas.Broker.LogManagement;
using Barnabas.Shared;

namespace Barnabas.Tests.Corruption;

/// <summary>Checks that <c>barnabas log verify</c> predicts what startup does with a directory, and that it modifies nothing.</summary>
public sealed class DataCheckTests : IDisposable
{
    private const string Clean = "barnabas-0.1.0-first-clean",
        Killed = "barnabas-0.1.0-first-killed";
    private const string Rolling = "rolling-4-0",
        Metadata = "__cluster_metadata-0";
    private OpenedDirectory? _opened;

    public void Dispose() => _opened?.Dispose();

    [Theory]
    [
        InlineData(Clean),
        InlineData(Killed),
        InlineData("kafka-4.3.1-clean"),
        InlineData("kafka-4.3.1-killed"),
        InlineData("kafka-4.4.0-clean")
    ]
    [InlineData("kafka-4.4.0-killed")]
    public void Intact_directory_has_no_findings(string corpus)
    {
        _opened = new OpenedDirectory(corpus);
        Assert.Empty(Check(""));
    }

    [Theory]
    [InlineData(Clean, Rolling, "truncates them", "truncated 100 bytes")]
    [InlineData(Killed, Rolling, "truncates them", "truncated 100 bytes")]
    [InlineData(Killed, Metadata, "repairs this and continues", "truncated 100 bytes")]
    public async Task Torn_write_is_reported_before_startup_truncates_it(string corpus, string folder, string start, string log)
    {
        _opened = new OpenedDirectory(corpus);
        var last = Directory.GetFiles(_opened.At(folder), "*.log").Order().Last();
        File.AppendAllText(last, new string('x', 100));
        var problem = Assert.Single(Check(""));
        Assert.Equal((_opened.At(folder), start), (problem.Path, problem.Start));
        Assert.Contains("100 bytes", problem.Description);
        Assert.Equal("", await _opened.OpenAsync());
        Assert.Contains(log, _opened.Log);
        Assert.Empty(Check(""));
    }

    [Theory]
    [InlineData(Clean, false, "does not detect this, and consumers that read these records get an error")]
    [InlineData(Killed, false, "does not detect this, and consumers that read these records get an error")]
    [InlineData(Killed, true, "keeps the records after them")]
    public void Finds_corruption_in_segments_that_startup_skips(string corpus, bool wasNotFlushed, string start)
    {
        _opened = new OpenedDirectory(corpus);
        var first = Directory.GetFiles(_opened.At(Rolling), "*.log").Order().First();
        _opened.Flip(Path.Join(Rolling, Path.GetFileName(first)), 70);
        if (wasNotFlushed)
        {
            File.Delete(_opened.At("recovery-point-offset-checkpoint"));
        }

        foreach (var path in new[] { "", Rolling, Path.Join(Rolling, Path.GetFileName(first)) })
        {
            var problem = Assert.Single(Check(path));
            Assert.Contains("records", problem.Description);
            Assert.Equal(start, problem.Start);
        }

        Assert.Empty(Check("rolling-4-1"));
    }

    [Theory]
    [InlineData("*.index", "rebuilds it from the records")]
    [InlineData("*.timeindex", "rebuilds it from the records")]
    [InlineData("*.snapshot", "rebuilds it from the records")]
    [InlineData("leader-epoch-checkpoint", "rebuilds it from the records")]
    [InlineData("partition.metadata", "leaves the partition offline")]
    public void Corrupt_auxiliary_file_is_reported(string pattern, string start)
    {
        _opened = new OpenedDirectory(Clean);
        var file = Directory.GetFiles(_opened.At(Rolling), pattern).Order().Last();
        File.AppendAllText(file, "x");
        var problem = Assert.Single(Check(""));
        Assert.StartsWith(problem.Path, file);
        Assert.Equal(start, problem.Start);
    }

    [Fact]
    public void Wrong_entry_in_the_middle_of_an_index_is_found()
    {
        _opened = new OpenedDirectory(Clean);
        var file = Directory
            .GetFiles(_opened.At(""), "*.index", SearchOption.AllDirectories)
            .Order()
            .First(file => new FileInfo(file).Length >= 16);
        _opened.Flip(Path.GetRelativePath(_opened.At(""), file), 7);
        var problem = Assert.Single(Check(""));
        Assert.Equal((file, "may trust it: delete the file, and the broker rebuilds it"), (problem.Path, problem.Start));
    }

    [Theory]
    [InlineData("log-start-offset-checkpoint"), InlineData($"{Metadata}/quorum-state")]
    public async Task Startup_failure_is_reported_with_the_same_message(string name)
    {
        _opened = new OpenedDirectory(Clean);
        _opened.Write(name, "x");
        var problem = Assert.Single(Check(""));
        Assert.Equal("fails and changes nothing", problem.Start);
        Assert.Equal(await _opened.GetStartupErrorAsync(), problem.Description);
    }

    [Fact]
    public void Removed_partition_is_reported()
    {
        _opened = new OpenedDirectory(Clean);
        Directory.Delete(_opened.At(Rolling), recursive: true);
        Assert.Equal([new(_opened.At(Rolling), "the partition's log is missing", "creates an empty log")], Check(""));
        Assert.Empty(Check("rolling-4-1"));
    }

    [Fact]
    public void Directory_without_metadata_is_not_declared_complete()
    {
        _opened = new OpenedDirectory(Clean);
        Directory.Delete(_opened.At(Metadata), recursive: true);
        var check = new DataCheck(_opened.At(""));
        Assert.Empty(check.Run(default));
        Assert.StartsWith("it has no metadata log", check.Limitation);
    }

    [Fact]
    public async Task Partition_that_is_not_assigned_is_reported_before_it_becomes_a_stray()
    {
        _opened = new OpenedDirectory(Clean);
        var path = Directory.CreateDirectory(_opened.At("rolling-4-99")).FullName;
        File.Copy(_opened.At($"{Rolling}/partition.metadata"), Path.Join(path, "partition.metadata"));
        var problem = Assert.Single(Check(""));
        Assert.Equal((path, "renames it with the suffix -stray and ignores it"), (problem.Path, problem.Start));
        Assert.Equal("", await _opened.OpenAsync());
        Assert.Single(Directory.GetDirectories(_opened.At(""), "rolling-4-99.*-stray"));
    }

    [Fact]
    public void Malformed_checkpoint_that_startup_ignores_is_reported()
    {
        _opened = new OpenedDirectory(Clean);
        _opened.Write("replication-offset-checkpoint", "x");
        Assert.Equal("rebuilds it", Assert.Single(Check("")).Start);
    }

    private List<DataProblem> Check(string name)
    {
        var before = FolderFingerprint.Compute(_opened!.At(""));
        var check = new DataCheck(_opened.At(name));
        var found = check.Run(CancellationToken.None).ToList();
        Assert.Equal(before, FolderFingerprint.Compute(_opened.At("")));
        Assert.True(check.LogCount > 0 || found.Count > 0);
        return found;
    }
}
