using Barnabas.Base.Seams;
using Barnabas.Broker.LogManagement.WindowsFiles;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.LogManagement;

/// <summary>Uses a <see cref="WindowsDisk"/> from several threads and beside other programs, which the simulator cannot do.</summary>
public sealed class ReopenableFileTests
{
    [Fact]
    public async Task Reads_and_writes_succeed_while_their_directory_is_renamed()
    {
        using var folder = new TempFolder();
        var disk = new WindowsDisk(new FileDisk(portable: true));
        disk.CreateDirectory(folder.At("0"));
        using var file = disk.Open(Path.Join(folder.At("0"), "a.log"), FileOpen.CreateOrTruncate);
        var renames = Task.Run(() =>
        {
            for (var i = 0; i < 2000; i++)
            {
                disk.Rename(folder.At($"{i}"), folder.At($"{i + 1}"));
            }
        });

        var read = new byte[sizeof(int)];
        for (var i = 0; !renames.IsCompleted; i++)
        {
            file.Write(BitConverter.GetBytes(i), 0);
            Assert.Equal((read.Length, i), (file.Read(read, 0), BitConverter.ToInt32(read)));
        }

        await renames;
    }

    [Fact]
    public void File_that_another_program_holds_after_a_rename_is_usable_once_it_is_released()
    {
        using var folder = new TempFolder();
        File.WriteAllText(folder.At("a.log"), "old");
        using var file = new ReopenableFile(new FileDisk(portable: true), new OpenPaths(), folder.At("a.log"), FileOpen.Read);
        file.Suspend();
        using (File.Open(file.Path, FileMode.Open, FileAccess.ReadWrite, FileShare.None))
        {
            file.Resume();
            Assert.ThrowsAny<IOException>(() => file.Length);
        }

        Assert.Equal(3, file.Length);
    }
}
