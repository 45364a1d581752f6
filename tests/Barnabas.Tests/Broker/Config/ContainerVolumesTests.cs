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

    [Theory, InlineData(".gitkeep", true), InlineData("create-topics.sh", false)]
    public void Mount_with_other_files_gets_no_data(string file, bool isSelected)
    {
        var (volume, data) = (Directory.CreateDirectory(_folder.At("kafka")).FullName, _folder.At("kafka/data"));
        File.WriteAllText(Path.Join(volume, file), "");
        var selected = ContainerVolumes.Select(
            _folder.At("own"),
            [(volume, data)],
            path => path == data ? new Mount("/srv/kafka", volume, IsWritable: true) : null,
            _warnings
        );
        Assert.Equal(isSelected ? (data, 0) : (null, 1), (selected, _warnings.Count));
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
