using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Barnabas.App.Output;

/// <summary>
/// Standard output as an unbuffered stream that reports every failure. The stream of <see cref="Console"/> ignores a broken pipe, and a
/// <see cref="FileStream"/> overwrites what another process appends to the same file. Used by one caller.
/// </summary>
internal sealed unsafe partial class StandardOutput : Stream
{
    private const int Descriptor = 1,
        Interrupted = 4,
        BrokenPipe = 32,
        GetDescriptorFlags = 1,
        CloseOnExec = 1,
        LinuxPipeSize = 1032;
    private const short PollOut = 4,
        PollError = 8,
        PollHangUp = 16;
    private const nuint LinuxUnreadBytes = 0x541b;
    private const int WindowsHandle = -11,
        WindowsBrokenPipe = 109,
        WindowsNoData = 232;

    private static readonly int WouldBlock = OperatingSystem.IsLinux() ? 11 : 35;

    private readonly Stream? _windows =
        !OperatingSystem.IsWindows() ? null
        : Console.IsOutputRedirected ? new FileStream(new SafeFileHandle(GetStdHandle(WindowsHandle), false), FileAccess.Write, 0)
        : Console.OpenStandardOutput();

    // If the process was started with standard output closed, the runtime has reused descriptor 1. Close-on-exec reveals that, because an
    // inherited descriptor never has the flag.
    private readonly bool _wasClosed = !OperatingSystem.IsWindows() && (Control(Descriptor, GetDescriptorFlags) & CloseOnExec) != 0;

    /// <summary>True if the output is a pipe whose reader has exited.</summary>
    public bool IsBroken => _windows is null && (Wait(0, timeoutMs: 0) & (PollError | PollHangUp)) != 0;

    /// <summary>True if the output is a pipe that holds bytes which its reader has not taken yet. Known on Linux only.</summary>
    public bool HasUnreadBytes
    {
        get
        {
            // Only a pipe has a pipe size. For a file, the count would be the bytes that other processes have appended.
            var count = 0;
            return OperatingSystem.IsLinux()
                && !_wasClosed
                && Control(Descriptor, LinuxPipeSize) > 0
                && DeviceControl(Descriptor, LinuxUnreadBytes, &count) == 0
                && count > 0;
        }
    }

    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Opens standard output for text in UTF-8 without a byte order mark.</summary>
    public static StreamWriter OpenText(bool autoFlush) =>
        new(new StandardOutput(), new UTF8Encoding(false), bufferSize: 16 * 1024) { AutoFlush = autoFlush };

    /// <summary>Writes all bytes.</summary>
    /// <exception cref="BrokenPipeException">The reader has exited.</exception>
    /// <exception cref="IOException">The write failed. Some of the bytes may have been written.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (_windows is not null)
        {
            WriteOnWindows(buffer);
            return;
        }

        while (buffer.Length > 0)
        {
            fixed (byte* bytes = buffer)
            {
                var written = _wasClosed
                    ? throw new IOException("cannot write to standard output: it is closed")
                    : Write(Descriptor, bytes, (nuint)buffer.Length);
                if (written >= 0)
                {
                    buffer = buffer[(int)written..];
                    continue;
                }
            }

            var error = Marshal.GetLastPInvokeError();
            if (error == WouldBlock)
            {
                _ = Wait(PollOut, Timeout.Infinite);
            }
            else if (error != Interrupted)
            {
                throw error == BrokenPipe
                    ? new BrokenPipeException()
                    : new IOException($"cannot write to standard output: {Marshal.GetPInvokeErrorMessage(error)}");
            }
        }
    }

    /// <inheritdoc cref="Write(ReadOnlySpan{byte})"/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush() { }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        _windows?.Dispose();
        base.Dispose(disposing);
    }

    private void WriteOnWindows(ReadOnlySpan<byte> buffer)
    {
        try
        {
            _windows!.Write(buffer);
        }
        catch (IOException exception) when ((exception.HResult & 0xffff) is WindowsBrokenPipe or WindowsNoData)
        {
            throw new BrokenPipeException();
        }
    }

    private static short Wait(short events, int timeoutMs)
    {
        var request = new PollRequest { Descriptor = Descriptor, Events = events };
        return Poll(&request, 1, timeoutMs) > 0 ? request.Result : (short)0;
    }

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    private static partial nint Write(int descriptor, byte* bytes, nuint length);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(PollRequest* requests, nuint count, int timeoutMs);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int DeviceControl(int descriptor, nuint request, int* result);

    [LibraryImport("kernel32")]
    private static partial nint GetStdHandle(int kind);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollRequest
    {
        public int Descriptor;
        public short Events,
            Result;
    }
}

/// <summary>The process that read standard output has exited, as <c>head</c> does.</summary>
internal sealed class BrokenPipeException() : IOException("cannot write to standard output: the reader has closed the pipe");
