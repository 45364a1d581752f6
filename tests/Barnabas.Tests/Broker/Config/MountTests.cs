using Barnabas.Broker.Config.Loading;

namespace Barnabas.Tests.Broker.Config;

public sealed class MountTests
{
    private static readonly string[] Table =
    [
        "20 1 0:30 / / ro,relatime - overlay overlay rw",
        "21 20 0:31 / /data rw,nosuid - tmpfs tmpfs rw,size=65536k",
        "22 20 0:32 / /shared rw shared:5 master:1 - tmpfs shm rw",
        "23 20 0:33 / /covered rw - tmpfs tmpfs rw",
        "24 23 8:1 /srv/tmpfs /covered rw - ext4 /dev/sda1 rw",
    ];

    [Theory]
    [InlineData("/data/t-0", "/", "/data", true, true)]
    [InlineData("/shared", "/", "/shared", true, true)]
    [InlineData("/covered", "/srv/tmpfs", "/covered", true, false)]
    [InlineData("/database", "/", "/", false, false)]
    public void Path_belongs_to_the_last_of_its_deepest_mounts(string path, string source, string target, bool isWritable, bool isTmpfs) =>
        Assert.Equal(new Mount(source, target, isWritable) { IsInMemory = isTmpfs }, Mount.Find(path, Table));
}
