namespace Barnabas.Base.Seams;

/// <summary>
/// Thrown when files do not have the contents that the broker expects, although the operating system has reported no error. It fails a
/// request or a partition, and never takes a log directory offline.
/// </summary>
/// <param name="message">The file, and what is wrong with it.</param>
/// <param name="cause">The exception of the decoder, if any.</param>
public sealed class CorruptLogException(string message, Exception? cause = null) : IOException(message, cause)
{
    /// <summary>Creates the exception for a file that ends before the expected end, at a place such as "at byte 7".</summary>
    public static CorruptLogException FromShortRead(IByteSource file, string place) =>
        new($"{(file as IDiskFile)?.Path ?? "a segment"} ends unexpectedly {place}");

    /// <summary>Throws if a read ended at a position before the expected end.</summary>
    public static void ThrowIfShort(IByteSource file, long position, long end)
    {
        if (position < end)
        {
            throw FromShortRead(file, $"at byte {position}");
        }
    }
}
