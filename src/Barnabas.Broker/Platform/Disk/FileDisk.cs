using System.IO.Enumeration;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// The real disk. It uses system calls on Linux, and portable .NET calls elsewhere or on request, so that tests cover both. Stateless
/// except for its lock table, and thread-safe as <see cref="IDisk"/> specifies. Every failure is an <see cref="IOException"/> whose message
/// names the path.
/// </summary>
public sealed class FileDisk : IDisk
{
    private const int SharingViolation = unchecked((int)0x80070020),
        AccessDenied = unchecked((int)0x80070005),
        DirectoryNotEmpty = unchecked((int)0x80070091),
        MaxRetryDelayMs = 2048;
    private readonly bool _native;

    /// <summary>Selects the fastest calls for this system, unless <paramref name="portable"/> forces the .NET calls.</summary>
    public FileDisk(bool portable = false) => _native = OperatingSystem.IsLinux() && !portable;

    /// <inheritdoc/>
    public IDiskFile Open(string path, FileOpen mode)
    {
        if (!_native)
        {
            return PortableDiskFile.Open(path, mode);
        }

        var flags = mode switch
        {
            FileOpen.Read => FileDiskNative.ReadOnly,
            FileOpen.ReadWrite => FileDiskNative.ReadWrite,
            FileOpen.OpenOrCreate => FileDiskNative.ReadWrite | FileDiskNative.Create,
            _ => FileDiskNative.ReadWrite | FileDiskNative.Create | FileDiskNative.TruncateOnOpen,
        };
        return new FileDiskFile(path, FileDiskNative.Open(path, flags));
    }

    /// <inheritdoc/>
    public bool FileExists(string path) => GetAttributes(path) is { } found && (found & FileAttributes.Directory) == 0;

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => GetAttributes(path) is { } found && (found & FileAttributes.Directory) != 0;

    /// <inheritdoc/>
    public void CreateDirectory(string path) => Guard("mkdir", path, static p => Directory.CreateDirectory(p));

    /// <inheritdoc/>
    public IReadOnlyList<DiskEntry> List(string path) => List(path, _ => true);

    /// <inheritdoc/>
    public IReadOnlyList<DiskEntry> List(string path, Predicate<ReadOnlySpan<char>> isRelevant)
    {
        var entries = new List<DiskEntry>();
        Guard("readdir", path, p =>
        {
            // By default, .NET treats an inaccessible directory as empty.
            var options = new EnumerationOptions { AttributesToSkip = 0, IgnoreInaccessible = false };
            var found = new FileSystemEnumerable<DiskEntry>(p, ToEntry, options)
            {
                ShouldIncludePredicate = (ref entry) => isRelevant(entry.FileName),
            };
            entries.AddRange(found);
        });
        entries.Sort(static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        return entries;
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        if (_native)
        {
            FileDiskNative.Rename(from, to);
        }
        else if (OperatingSystem.IsWindows())
        {
            Change("rename", from, p => WindowsRename.Run(p, to, DirectoryExists(p)));
        }
        else if (DirectoryExists(from))
        {
            try
            {
                Change("rename", from, p => Directory.Move(p, to));
            }
            catch (IOException e) when (e.HResult == FileDiskNative.CrossDevice)
            {
                throw new CrossDeviceException($"rename {from}: {e.Message}", e);
            }
        }
        else
        {
            Change("rename", from, p => File.Move(p, to, overwrite: true));
        }
    }

    /// <inheritdoc/>
    public string RealPath(string path) => FileLocation.RealPath(path);

    /// <inheritdoc/>
    public string GetIdentity(string path) => FileLocation.GetIdentity(path);

    /// <inheritdoc/>
    public void SetReadOnly(string path)
    {
        Guard("chmod", path, static p =>
        {
            if (!OperatingSystem.IsWindows())
            {
                File.SetUnixFileMode(p, UnixFileMode.UserRead);
            }
        });
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        try
        {
            Change("unlink", path, File.Delete);
        }
        catch (DirectoryNotFoundException)
        {
            // The file's directory does not exist either.
        }
    }

    /// <inheritdoc/>
    public void DeleteDirectory(string path)
    {
        try
        {
            Change("rmdir", path, static p => Directory.Delete(p, recursive: true));
        }
        catch (DirectoryNotFoundException)
        {
            // The directory does not exist.
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return; // NTFS journals directory changes, and has no call to sync a directory.
        }

        if (!_native)
        {
            PortableSync.Directory(path);
            return;
        }

        var descriptor = FileDiskNative.Open(path, FileDiskNative.ReadOnly);
        try
        {
            FileDiskNative.SyncAll(descriptor, path);
        }
        finally
        {
            FileDiskNative.Close(descriptor);
        }
    }

    /// <inheritdoc/>
    public ulong GetFileSystemId(string path) => _native ? FileLocation.GetDevice(path) : 0;

    /// <inheritdoc/>
    public IFileSystem? OpenFileSystem(string directory) => _native ? LinuxFileSystem.TryOpen(directory) : null;

    /// <inheritdoc/>
    public (long FreeBytes, long TotalBytes) GetSpace(string path)
    {
        if (_native)
        {
            return FileDiskNative.GetSpace(path);
        }

        var space = (0L, 0L);
        Guard("space", path, p =>
        {
            var drive = new DriveInfo(Path.GetFullPath(p));
            space = (drive.AvailableFreeSpace, drive.TotalSize);
        });
        return space;
    }

    /// <inheritdoc/>
    public IDisposable? TryLock(string path) => FileDiskLock.TryAcquire(path, _native);

    /// <summary>
    /// Runs a .NET call, and converts every failure to an <see cref="IOException"/>, or to a <see cref="ResourceExhaustedException"/> if a
    /// resource is exhausted.
    /// </summary>
    internal static void Guard(string call, string path, Action<string> action)
    {
        try
        {
            action(path);
        }
        catch (IOException e) when (FileDiskNative.GetResourceException(e.HResult, $"{call} {path}: {e.Message}") is { } exhausted)
        {
            if (exhausted is DiskFullException || !DescriptorReserve.TryRelease())
            {
                throw exhausted;
            }

            Guard(call, path, action);
        }
        catch (Exception e) when (e is UnauthorizedAccessException or { HResult: SharingViolation or AccessDenied or DirectoryNotEmpty })
        {
            throw new DiskAccessException($"{call} {path}: {e.Message}", e);
        }
        catch (Exception e) when (e is NotSupportedException or ArgumentException)
        {
            throw new IOException($"{call} {path}: {e.Message}", e);
        }
    }

    // Windows denies a change while another program, such as a virus scanner, has a file open. The retries take about four seconds.
    private static void Change(string call, string path, Action<string> action)
    {
        for (var delayMs = 1; ; delayMs *= 2)
        {
            try
            {
                Guard(call, path, action);
                return;
            }
            catch (DiskAccessException) when (OperatingSystem.IsWindows() && delayMs <= MaxRetryDelayMs)
            {
                Thread.Sleep(delayMs);
            }
        }
    }

    // Returns null if the path does not exist. I/O errors must throw: if they counted as absence, a failed sync would look like a deleted
    // log.
    private static FileAttributes? GetAttributes(string path)
    {
        try
        {
            // A value of -1 means that the path does not exist. File.GetAttributes would throw, which is many times slower.
            return new FileInfo(path).Attributes is var found and not (FileAttributes)(-1) ? found : null;
        }
        catch (UnauthorizedAccessException e)
        {
            throw new DiskAccessException($"stat {path}: {e.Message}", e);
        }
    }

    // The length and time cost one system call per entry, which a log directory with many partitions cannot afford.
    private static DiskEntry ToEntry(ref FileSystemEntry entry) =>
        entry.IsDirectory
            ? new DiskEntry(entry.FileName.ToString(), true, 0, 0)
            : new DiskEntry(entry.FileName.ToString(), false, entry.Length, entry.LastWriteTimeUtc.ToUnixTimeMilliseconds());
}
