using System.Runtime.InteropServices;
using Barnabas.Base.Seams;

namespace Barnabas.Broker.Platform.Disk;

/// <summary>
/// The Linux system calls of <see cref="FileDisk"/>. Each wrapper retries on EINTR, and otherwise throws an <see cref="IOException"/> with
/// the call, the path and the error. <see cref="Exception.HResult"/> is the errno. Stateless.
/// </summary>
internal static unsafe partial class FileDiskNative
{
    internal const int ReadOnly = 0,
        ReadWrite = 2,
        Create = 0x40,
        TruncateOnOpen = 0x200,
        NoAccessTime = 0x40000,
        CloseOnExec = 0x80000;
    private const int EndOfFile = 2,
        KeepSize = 1,
        StartWrite = 2,
        GetFlags = 3,
        SetFlags = 4,
        SetLock = 6;
    private const short WriteLock = 1;

    /// <summary>EXDEV, which has this value on all Unix systems.</summary>
    internal const int CrossDevice = 18;

    /// <summary>EINVAL.</summary>
    internal const int InvalidArgument = 22;
    private const int NotPermitted = 1,
        NoEntry = 2,
        Interrupted = 4,
        TryAgain = 11,
        NoMemory = 12,
        NoAccess = 13,
        TooManyFilesInSystem = 23,
        TooManyFiles = 24,
        NoSpace = 28,
        NotSupported = 95,
        QuotaExceeded = 122,
        QuotaExceededOnMacOS = 69;

    /// <summary>The maximum number of buffers per pwritev call.</summary>
    internal const int MaxIoVectors = 512;

    /// <summary>O_DIRECT, or 0 if its value on this processor is unknown.</summary>
    internal static readonly int Direct = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 0x4000,
        Architecture.Arm64 => 0x10000,
        _ => 0,
    };

    internal static int Open(string path, int flags)
    {
        int descriptor;
        do
        {
            // O_NOATIME avoids an inode update on each read after a write. Only the file's owner may use it.
            descriptor = OpenFile(path, flags | CloseOnExec | NoAccessTime, 0x1A4);
            if (descriptor < 0 && Marshal.GetLastPInvokeError() == NotPermitted)
            {
                descriptor = OpenFile(path, flags | CloseOnExec, 0x1A4);
            }
        } while (
            descriptor < 0
            && (
                IsInterrupted() || (Marshal.GetLastPInvokeError() is TooManyFiles or TooManyFilesInSystem && DescriptorReserve.TryRelease())
            )
        );

        return descriptor >= 0 ? descriptor : throw CreateException("open", path);
    }

    internal static void Close(int descriptor)
    {
        CloseFile(descriptor);
        DescriptorReserve.TryRefill();
    }

    internal static int ReadAt(int descriptor, Span<byte> buffer, long position, string path)
    {
        var done = 0;
        fixed (byte* start = buffer)
        {
            while (done < buffer.Length)
            {
                var read = PRead(descriptor, start + done, (nuint)(buffer.Length - done), position + done);
                if (read == 0)
                {
                    break;
                }

                if (read > 0)
                {
                    done += (int)read;
                }
                else if (!IsInterrupted())
                {
                    throw CreateException("pread", path);
                }
            }
        }

        return done;
    }

    internal static void WriteAt(int descriptor, byte* start, int length, long position, string path)
    {
        while (length > 0)
        {
            var written = PWrite(descriptor, start, (nuint)length, position);
            if (written < 0 && !IsInterrupted())
            {
                throw CreateException("pwrite", path);
            }

            if (written > 0)
            {
                start += written;
                length -= (int)written;
                position += written;
            }
        }
    }

    /// <summary>Writes up to <see cref="MaxIoVectors"/> buffers. A partial write modifies the vector.</summary>
    internal static void WriteAt(int descriptor, Span<IoVector> vector, long position, string path)
    {
        fixed (IoVector* first = vector)
        {
            var next = first;
            var count = vector.Length;
            while (count > 0)
            {
                var written = PWriteV(descriptor, next, count, position);
                if (written < 0 && !IsInterrupted())
                {
                    throw CreateException("pwritev", path);
                }

                position += written > 0 ? written : 0;
                for (; count > 0 && written >= (nint)next->Length; next++, count--)
                {
                    written -= (nint)next->Length;
                }

                if (count > 0 && written > 0)
                {
                    next->Start += written;
                    next->Length -= (nuint)written;
                }
            }
        }
    }

    internal static long GetLength(int descriptor, string path)
    {
        var length = Seek(descriptor, 0, EndOfFile);
        return length >= 0 ? length : throw CreateException("lseek", path);
    }

    internal static void Truncate(int descriptor, long length, string path) =>
        Retry(static (d, l) => FTruncate(d, l), descriptor, length, "ftruncate", path);

    internal static void SyncData(int descriptor, string path) => Retry(static (d, _) => FDataSync(d), descriptor, 0, "fdatasync", path);

    internal static void SyncAll(int descriptor, string path) => Retry(static (d, _) => FSync(d), descriptor, 0, "fsync", path);

    /// <summary>
    /// Starts writing a file's dirty pages. It ignores errors, because a call that does not wait leaves them for the sync.
    /// </summary>
    internal static void StartWriteOut(int descriptor) => _ = SyncFileRange(descriptor, 0, 0, StartWrite);

    /// <summary>Sets or clears O_DIRECT. Returns false if the file system does not support it.</summary>
    internal static bool TrySetDirect(int descriptor, bool isDirect) =>
        Direct != 0
        && FControl(descriptor, GetFlags, 0) is >= 0 and var flags
        && FControl(descriptor, SetFlags, isDirect ? flags | Direct : flags & ~Direct) == 0;

    /// <summary>Preallocates blocks without changing the length. Returns false if the file system does not support it.</summary>
    internal static bool Reserve(int descriptor, long length, string path)
    {
        while (FAllocate(descriptor, KeepSize, 0, length) != 0)
        {
            if (Marshal.GetLastPInvokeError() == NotSupported)
            {
                return false;
            }

            if (!IsInterrupted())
            {
                throw CreateException("fallocate", path);
            }
        }

        return true;
    }

    /// <summary>Write-locks the whole file for this process. Returns false if another process holds the lock.</summary>
    internal static bool TryLock(int descriptor, string path)
    {
        var whole = new FileLock { Type = WriteLock };
        if (FControl(descriptor, SetLock, (nint)(&whole)) == 0)
        {
            return true;
        }

        return Marshal.GetLastPInvokeError() is TryAgain or NoAccess ? false : throw CreateException("fcntl", path);
    }

    internal static void Rename(string from, string to)
    {
        if (RenameFile(from, to) != 0)
        {
            var failure = CreateException("rename", from);
            throw failure.HResult == CrossDevice ? new CrossDeviceException(failure.Message) : failure;
        }
    }

    internal static (long FreeBytes, long TotalBytes) GetSpace(string path)
    {
        var words = stackalloc ulong[32];
        if (StatVfs(path, words) != 0)
        {
            throw CreateException("statvfs", path);
        }

        // These are f_frsize, f_blocks and f_bavail in the 64-bit layout.
        return ((long)(words[1] * words[4]), (long)(words[1] * words[2]));
    }

    /// <summary>Creates the exception for the errno of the last call.</summary>
    internal static IOException CreateException(string call, string path)
    {
        var errno = Marshal.GetLastPInvokeError();
        var text = $"{call} {path}: {GetErrnoName(errno)} ({Marshal.GetPInvokeErrorMessage(errno)})";
        return errno switch
        {
            NotPermitted or NoAccess => new DiskAccessException(text),
            NoEntry => new FileNotFoundException(text, path) { HResult = errno },
            _ => (call is "fsync" or "fdatasync" ? null : GetResourceException(errno, text)) ?? new IOException(text, errno),
        };
    }

    /// <summary>Returns the exception for a temporarily exhausted resource, or null for any other error.</summary>
    /// <param name="code">An errno, or an HRESULT on Windows.</param>
    /// <param name="text">The exception message.</param>
    internal static ResourceExhaustedException? GetResourceException(int code, string text) =>
        OperatingSystem.IsWindows()
            ? (uint)code switch
            {
                // ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL, ERROR_DISK_QUOTA_EXCEEDED
                0x80070027 or 0x80070070 or 0x8007050F => new DiskFullException(text, code),

                // ERROR_TOO_MANY_OPEN_FILES, ERROR_NOT_ENOUGH_MEMORY, ERROR_OUTOFMEMORY, ERROR_NO_SYSTEM_RESOURCES
                0x80070004 or 0x80070008 or 0x8007000E or 0x800705AA => new ResourceExhaustedException(text, code),
                _ => null,
            }
            : code switch
            {
                NoSpace => new DiskFullException(text, code),
                QuotaExceeded when OperatingSystem.IsLinux() => new DiskFullException(text, code),
                QuotaExceededOnMacOS when OperatingSystem.IsMacOS() => new DiskFullException(text, code),
                NoMemory or TooManyFilesInSystem or TooManyFiles => new ResourceExhaustedException(text, code),
                _ => null,
            };

    private static void Retry(Func<int, long, int> call, int descriptor, long argument, string name, string path)
    {
        while (call(descriptor, argument) != 0)
        {
            if (!IsInterrupted())
            {
                throw CreateException(name, path);
            }
        }
    }

    private static bool IsInterrupted() => Marshal.GetLastPInvokeError() == Interrupted;

    private static string GetErrnoName(int errno) =>
        errno switch
        {
            1 => "EPERM",
            2 => "ENOENT",
            5 => "EIO",
            9 => "EBADF",
            12 => "ENOMEM",
            13 => "EACCES",
            17 => "EEXIST",
            18 => "EXDEV",
            20 => "ENOTDIR",
            21 => "EISDIR",
            22 => "EINVAL",
            23 => "ENFILE",
            24 => "EMFILE",
            27 => "EFBIG",
            28 => "ENOSPC",
            30 => "EROFS",
            36 => "ENAMETOOLONG",
            39 => "ENOTEMPTY",
            116 => "ESTALE",
            122 => "EDQUOT",
            _ => $"errno {errno}",
        };

    /// <summary>struct iovec.</summary>
    internal struct IoVector
    {
        internal byte* Start;
        internal nuint Length;
    }

    /// <summary>struct flock on 64-bit Linux. A start and length of 0 cover the whole file.</summary>
    private struct FileLock
    {
        internal short Type;
        internal short Whence;
        internal long Start;
        internal long Length;
        internal int Pid;
    }

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenFile(string path, int flags, int mode);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    private static partial int CloseFile(int descriptor);

    [LibraryImport("libc", EntryPoint = "pread", SetLastError = true)]
    internal static partial nint PRead(int descriptor, byte* buffer, nuint length, long position);

    [LibraryImport("libc", EntryPoint = "pwrite", SetLastError = true)]
    private static partial nint PWrite(int descriptor, byte* buffer, nuint length, long position);

    [LibraryImport("libc", EntryPoint = "pwritev", SetLastError = true)]
    private static partial nint PWriteV(int descriptor, IoVector* vector, int count, long position);

    [LibraryImport("libc", EntryPoint = "lseek", SetLastError = true)]
    private static partial long Seek(int descriptor, long position, int whence);

    [LibraryImport("libc", EntryPoint = "ftruncate", SetLastError = true)]
    private static partial int FTruncate(int descriptor, long length);

    [LibraryImport("libc", EntryPoint = "fallocate", SetLastError = true)]
    private static partial int FAllocate(int descriptor, int mode, long position, long length);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(int descriptor);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(int descriptor);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FControl(int descriptor, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "sync_file_range")]
    private static partial int SyncFileRange(int descriptor, long position, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "rename", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int RenameFile(string from, string to);

    [LibraryImport("libc", EntryPoint = "statvfs", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatVfs(string path, ulong* result);
}
