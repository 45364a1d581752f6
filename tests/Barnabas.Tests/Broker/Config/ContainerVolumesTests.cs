using Barnabas.Broker.Config.Loading;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Config;

public sealed class ContainerVolumesTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly List<string> _warnings = [];

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Named_volume_is_replaced_only_by_a_directory_with_data()
    {
        Assert.Equal(_folder.At("other"), Select(new string('a', 64)));
        Assert.Null(Select("kafka1"));
        Format("other");
        Assert.Equal(_folder.At("other"), Select("kafka1"));
    }

    [Fact]
    public void Empty_bind_mount_is_not_replaced() => Assert.Null(SelectSource("/srv/kafka1"));

    [Fact]
    public void Anonymous_volume_of_containerd_is_replaced() => Assert.NotNull(SelectSource($"/volumes/{new string('a', 64)}"));

    [Fact]
    public void Volume_in_memory_is_replaced() => Assert.NotNull(SelectSource("/", isInMemory: true));

    [Fact]
    public void Warning_does_not_advise_to_overwrite_data()
    {
        Format("own");
        Format("other");
        Assert.Null(Select("kafka1"));
        Assert.DoesNotContain("move its files", Assert.Single(_warnings));
    }

    [PeerTheory(Need.Linux)]
    [InlineData(".gitkeep", true), InlineData("config/certs/ca.pem", true)]
    [InlineData("create-topics.sh", false), InlineData("scripts/create-topics.sh", false)]
    public void Mount_with_other_contents_gets_no_data(string file, bool isSelected) =>
        Assert.Equal(isSelected ? (_folder.At("kafka/data"), 0) : (null, 1), (SelectBeside(file, new string('a', 64)), _warnings.Count));

    [PeerFact(Need.Linux)]
    public void Scripts_cause_no_warning_if_the_data_volume_is_named() =>
        Assert.Equal((null, 0), (SelectBeside("create-topics.sh", "kafka1"), _warnings.Count));

    private string? SelectBeside(string file, string ownVolume)
    {
        var (own, volume, data) = (_folder.At("own"), _folder.At("kafka"), _folder.At("kafka/data"));
        Directory.CreateDirectory(Path.GetDirectoryName(Path.Join(volume, file))!);
        File.WriteAllText(Path.Join(volume, file), "");
        return ContainerVolumes.Select(
            own,
            [(volume, data)],
            path => path == data ? new Mount("/srv/kafka", volume, IsWritable: true) : new Mount($"/{ownVolume}/_data", own, true),
            _warnings
        );
    }

    private void Format(string name) =>
        File.WriteAllText(Path.Join(Directory.CreateDirectory(_folder.At(name)).FullName, "meta.properties"), "");

    private string? Select(string volume) => SelectSource($"/var/lib/docker/volumes/{volume}/_data");

    private string? SelectSource(string source, bool isInMemory = false) =>
        ContainerVolumes.Select(
            _folder.At("own"),
            [(_folder.At("other"), _folder.At("other"))],
            path => new Mount(source, path, IsWritable: true) { IsInMemory = isInMemory },
            _warnings
        );
}
