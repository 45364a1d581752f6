using System.Diagnostics;
using System.Runtime.InteropServices;
using Barnabas.Base.Bytes;
using Barnabas.Base.Seams;
using Barnabas.Broker.Platform.Disk;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Platform;

public sealed unsafe class FileDiskTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory, InlineData(false), InlineData(true)]
    public void Bytes_written_at_a_position_are_read_back_there(bool portable)
    {
        var disk = new FileDisk(portable);
        using var file = disk.Open(_folder.At("a"), FileOpen.OpenOrCreate);
        file.Write("hello"u8, 3);
        Assert.Equal(8, file.Length);
        var buffer = new byte[16];
        Assert.Equal(8, file.Read(buffer, 0));
        Assert.Equal("\0\0\0hello"u8.ToArray(), buffer[..8]);
        Assert.Equal(0, file.Read(buffer, 8));
        file.Truncate(4);
        Assert.Equal(4, disk.List(_folder.Path).Single().Length);
        file.Reserve(1 << 20);
        file.Sync();
        Assert.Equal(4, file.Length);
    }

    [Theory, InlineData(false, 1), InlineData(false, 5), InlineData(false, 1300), InlineData(true, 5)]
    public void Vectored_write_writes_buffers_in_order(bool portable, int count)
    {
        var lease = BufferPool.RentUnpooled(count * 3);
        var pieces = new BytePiece[count];
        for (var i = 0; i < count; i++)
        {
            // The buffers are in reverse address order, so that only list order gives the expected result.
            pieces[i] = lease.Piece((count - 1 - i) * 3, 3);
            pieces[i].Span.Fill((byte)i);
        }

        using var file = new FileDisk(portable).Open(_folder.At("a"), FileOpen.CreateOrTruncate);
        file.Write(pieces, 7);
        lease.Release();
        var bytes = new byte[7 + (count * 3)];
        Assert.Equal(bytes.Length, file.Read(bytes, 0));
        Assert.Equal(bytes.Length, file.Length);
        for (var i = 0; i < count * 3; i++)
        {
            Assert.Equal((byte)(i / 3), bytes[7 + i]);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Buffers_larger_than_one_call_are_written_completely(bool portable)
    {
        var lease = BufferPool.RentUnpooled(700_001);
        new Random(3).NextBytes(lease.Span);
        using var file = new FileDisk(portable).Open(_folder.At("a"), FileOpen.CreateOrTruncate);
        file.Write([lease.Piece(0, 10), lease.Piece(10, 131_062), lease.Piece(131_072, 1), lease.Piece(131_073, 568_928)], 5);
        file.Write(lease.Span, 700_006);
        var bytes = new byte[(2 * 700_001) + 6];
        Assert.Equal(bytes.Length - 1, file.Read(bytes, 0));
        Assert.Equal(lease.Span.ToArray(), bytes[5..700_006]);
        Assert.Equal(lease.Span.ToArray(), bytes[700_006..^1]);
        lease.Release();
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Directories_are_created_listed_renamed_and_deleted(bool portable)
    {
        var disk = new FileDisk(portable);
        disk.CreateDirectory(_folder.At("d/e"));
        disk.CreateDirectory(_folder.At("d/e"));
        disk.Open(_folder.At("d/z"), FileOpen.OpenOrCreate).Dispose();
        disk.Open(_folder.At("d/B"), FileOpen.OpenOrCreate).Dispose();
        Assert.Equal(["B", "e", "z"], disk.List(_folder.At("d")).Select(e => e.Name));
        Assert.True(disk.List(_folder.At("d"))[1].IsDirectory);
        disk.Rename(_folder.At("d/z"), _folder.At("d/B"));
        disk.Rename(_folder.At("d/e"), _folder.At("d/f"));
        disk.SyncDirectory(_folder.At("d"));
        Assert.Equal(["B", "f"], disk.List(_folder.At("d")).Select(e => e.Name));
        disk.Delete(_folder.At("d/B"));
        disk.Delete(_folder.At("d/B"));
        disk.Delete(_folder.At("no/such"));
        Assert.False(disk.FileExists(_folder.At("d/B")));
        disk.DeleteDirectory(_folder.At("d"));
        disk.DeleteDirectory(_folder.At("d"));
        Assert.False(disk.DirectoryExists(_folder.At("d")));
        Assert.InRange(disk.GetSpace(_folder.Path).FreeBytes, 1, disk.GetSpace(_folder.Path).TotalBytes);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Stat_error_is_not_treated_as_a_missing_file(bool portable)
    {
        var disk = new FileDisk(portable);
        using (disk.Open(_folder.At("file"), FileOpen.OpenOrCreate))
        {
            Assert.True(disk.FileExists(_folder.At("file")) && disk.DirectoryExists(_folder.Path));
        }

        Assert.False(disk.DirectoryExists(_folder.At("file")) || disk.FileExists(_folder.Path));
        Assert.False(disk.FileExists(_folder.At("none")) || disk.DirectoryExists(_folder.At("none/none")));
        Assert.False(disk.DirectoryExists(_folder.At("file/below")));
        var tooLong = _folder.At(new string('x', 300));
        Assert.ThrowsAny<IOException>(() => disk.FileExists(tooLong));
        Assert.ThrowsAny<IOException>(() => disk.DirectoryExists(tooLong));
    }

    [PeerTheory(Need.Linux), InlineData(false), InlineData(true)]
    public void Inaccessible_directory_is_not_treated_as_empty(bool portable)
    {
        var disk = new FileDisk(portable);
        var closed = _folder.At("closed");
        disk.CreateDirectory(closed);
        disk.Open(_folder.At("closed/records"), FileOpen.OpenOrCreate).Dispose();
        _folder.SetMode("", 0x1ED);
        _folder.SetMode("closed", 0);
        UnprivilegedUser.Run(() =>
        {
            Assert.Contains(closed, Assert.ThrowsAny<IOException>(() => disk.List(closed)).Message);
            Assert.Contains(closed, Assert.ThrowsAny<IOException>(() => disk.FileExists(_folder.At("closed/records"))).Message);
            Assert.Contains(closed, Assert.ThrowsAny<IOException>(() => disk.DirectoryExists(_folder.At("closed/none"))).Message);
        });
        _folder.SetMode("closed", 0x1C0);
    }

    /// <summary>Only a file's owner may open it with O_NOATIME.</summary>
    [PeerFact(Need.Linux)]
    public void File_of_another_owner_is_opened_if_its_mode_allows()
    {
        File.WriteAllText(_folder.At("records"), "a");
        _folder.SetMode("", 0x1ED);
        _folder.SetMode("records", 0x1B6);
        UnprivilegedUser.Run(() =>
        {
            using var file = new FileDisk().Open(_folder.At("records"), FileOpen.ReadWrite);
            file.Write("b"u8, 1);
        });
        Assert.Equal("ab", File.ReadAllText(_folder.At("records")));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Failures_are_IOExceptions_that_name_the_path(bool portable)
    {
        var disk = new FileDisk(portable);
        var path = _folder.At("missing/file");
        Assert.Contains(path, Assert.ThrowsAny<IOException>(() => disk.Open(path, FileOpen.Read)).Message);
        Assert.ThrowsAny<IOException>(() => disk.Open(path, FileOpen.CreateOrTruncate));
        Assert.ThrowsAny<IOException>(() => disk.Rename(path, _folder.At("x")));
        Assert.ThrowsAny<IOException>(() => disk.List(_folder.At("missing")));
        Assert.ThrowsAny<IOException>(() => disk.SyncDirectory(_folder.At("missing")));
        Assert.ThrowsAny<IOException>(() => disk.Open(_folder.Path, FileOpen.OpenOrCreate));
    }

    [PeerFact(Need.Linux)]
    public void Full_disk_error_names_the_errno()
    {
        using var file = new FileDisk().Open("/dev/full", FileOpen.ReadWrite);
        Assert.Contains("ENOSPC", Assert.Throws<DiskFullException>(() => file.Write("x"u8, 0)).Message);
        var bytes = stackalloc byte[2];
        Assert.Contains(
            "pwritev /dev/full: ENOSPC",
            Assert.Throws<DiskFullException>(() => file.Write([new BytePiece(bytes, 1), new BytePiece(bytes, 1)], 0)).Message
        );
    }

    [PeerFact(Need.Linux)]
    public void Failed_sync_is_reported()
    {
        // fdatasync on a pipe returns EINVAL, which .NET's flush methods ignore.
        using var file = new FileDisk().Open("/proc/self/fd/" + PipeEnd(), FileOpen.ReadWrite);
        Assert.Contains("fdatasync", Assert.Throws<IOException>(file.Sync).Message);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Lock_is_exclusive_within_the_process(bool portable)
    {
        var disk = new FileDisk(portable);
        using (var held = disk.TryLock(_folder.At(".lock")))
        {
            Assert.NotNull(held);
            Assert.Null(disk.TryLock(_folder.At(".lock")));
            Assert.Null(disk.TryLock(_folder.At("./.lock")));
        }

        using var again = disk.TryLock(_folder.At(".lock"));
        Assert.NotNull(again);
    }

    [PeerTheory(Need.Linux), InlineData(false), InlineData(true)]
    public void Lock_is_exclusive_across_symbolic_links(bool portable)
    {
        var disk = new FileDisk(portable);
        disk.CreateDirectory(_folder.At("d"));
        File.CreateSymbolicLink(_folder.At("link"), _folder.At("d"));
        using var held = disk.TryLock(_folder.At("d/.lock"));
        Assert.NotNull(held);
        Assert.Null(disk.TryLock(_folder.At("link/.lock")));
    }

    [PeerFact(Need.Linux)]
    public void Unlinked_open_file_has_no_name()
    {
        using var file = (FileDiskFile)new FileDisk().Open(_folder.At("a"), FileOpen.OpenOrCreate);
        Assert.True(FileLocation.HasName(file.Descriptor));
        File.Delete(_folder.At("a"));
        File.WriteAllText(_folder.At("a"), "another");
        Assert.False(FileLocation.HasName(file.Descriptor));
    }

    [PeerFact(Need.Linux)]
    public void Paths_to_the_same_location_have_the_same_identity()
    {
        var disk = new FileDisk();
        disk.CreateDirectory(_folder.At("d/e"));
        File.CreateSymbolicLink(_folder.At("link"), _folder.At("d"));
        Assert.Equal(disk.RealPath(_folder.At("d/e")), disk.RealPath(_folder.At("link/e")));
        Assert.Equal(disk.RealPath(_folder.At("d/none/x")), disk.RealPath(_folder.At("link/none/x")));
        Assert.Equal(disk.GetIdentity(_folder.At("d/none/x")), disk.GetIdentity(_folder.At("link/none/x")));
        string[] places = [_folder.At("d"), _folder.At("d/e"), _folder.At("d/none"), _folder.At("none"), _folder.Path, "/"];
        Assert.Equal(places.Length, places.Select(disk.GetIdentity).Distinct().Count());
    }

    /// <summary>Simulates the Windows call. The flags are MOVEFILE_WRITE_THROUGH (8), and those with which .NET moves a file (3).</summary>
    [Theory]
    [InlineData(@"C:\a", false, @"\\?\C:\a", 11), InlineData(@"\\host\share\a", true, @"\\?\UNC\host\share\a", 8)]
    [InlineData(@"\\?\C:\a", true, @"\\?\C:\a", 8)]
    public void Rename_on_Windows_is_written_through_and_accepts_long_paths(string path, bool isDirectory, string extended, int flags)
    {
        var calls = new List<(string, string, int)>();
        WindowsRename.Run(path, path + "2", isDirectory, (from, to, passed) =>
        {
            calls.Add((from, to, passed));
            return true;
        });
        Assert.Equal([(extended, extended + "2", flags)], calls);
    }

    [Theory]
    [InlineData(2, typeof(FileNotFoundException)), InlineData(3, typeof(DirectoryNotFoundException))]
    [InlineData(5, typeof(DiskAccessException)), InlineData(32, typeof(DiskAccessException)), InlineData(183, typeof(IOException))]
    public void Failed_rename_on_Windows_throws_the_exception_for_its_error(int error, Type expected) =>
        Assert.Throws(expected, () =>
            FileDisk.Guard("rename", @"C:\a", from => WindowsRename.Run(from, @"C:\b", isDirectory: false, (_, _, _) =>
                {
                    Marshal.SetLastPInvokeError(error);
                    return false;
                }))
        );

    /// <summary>Simulates the macOS calls and their error numbers.</summary>
    [Theory]
    [InlineData(0, 0, true, 0), InlineData(45, 0, true, 1), InlineData(22, 0, true, 1), InlineData(25, 5, false, 1)]
    [InlineData(5, 0, false, 0), InlineData(28, 0, false, 0)]
    public void Full_sync_falls_back_to_fsync_only_if_it_is_unsupported(int fullError, int error, bool isSynced, int syncs)
    {
        var (syncCalls, interrupted) = (0, false);
        Assert.Equal(
            isSynced,
            PortableSync.FullSyncOrFallBack(
                () =>
                {
                    // The first call fails with EINTR, and must be retried.
                    (var isFirst, interrupted) = (!interrupted, true);
                    return isFirst ? Fail(4) : Fail(fullError);
                },
                () =>
                {
                    syncCalls++;
                    return Fail(error);
                }
            )
        );
        Assert.Equal(syncs, syncCalls);

        static int Fail(int error)
        {
            Marshal.SetLastPInvokeError(error);
            return error == 0 ? 0 : -1;
        }
    }

    [PeerFact(Need.Linux)]
    public void Lock_is_visible_to_other_processes_through_fcntl()
    {
        using var held = new FileDisk().TryLock(_folder.At(".lock"));
        // /proc/locks must list an fcntl write lock of this process on the whole file.
        var inode = Run("stat", "-c", "%i", _folder.At(".lock")).Trim();
        var mine = File.ReadAllLines("/proc/locks").Where(l => l.Contains($" {Environment.ProcessId} ") && l.Contains($":{inode} "));
        var line = Assert.Single(mine);
        Assert.Contains("POSIX", line);
        Assert.Contains("WRITE", line);
        Assert.EndsWith("0 EOF", line);
    }

    private static string Run(string program, params string[] arguments)
    {
        using var process = Programs.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        var output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return output;
    }

    private static int PipeEnd()
    {
        var ends = stackalloc int[2];
        Assert.Equal(0, Pipe(ends));
        return ends[0];
    }

    [DllImport("libc", EntryPoint = "pipe")]
    private static extern int Pipe(int* ends);
}
