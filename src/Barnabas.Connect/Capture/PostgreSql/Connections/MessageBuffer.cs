namespace Barnabas.Connect.Capture.PostgreSql.Connections;

/// <summary>
/// Holds one row as the server sends it, which PostgreSQL limits to 1 GiB. It grows only as bytes arrive. Owned by its reader.
/// </summary>
internal sealed class MessageBuffer
{
    private const int InitialBytes = 16 * 1024;
    private const int MaxRetainedBytes = 4 << 20;

    public byte[] Bytes { get; private set; } = new byte[InitialBytes];

    /// <summary>Returns the space after the bytes in use, which is never empty.</summary>
    public Memory<byte> GetFree(int used)
    {
        if (used == Bytes.Length)
        {
            byte[] larger = GC.AllocateUninitializedArray<byte>((int)Math.Min(2L * used, Array.MaxLength));
            Bytes.CopyTo(larger, 0);
            Bytes = larger;
        }

        return Bytes.AsMemory(used);
    }

    /// <summary>Discards the contents, and releases the memory of a huge row once the rows are small again.</summary>
    public void Trim(int lastUsed)
    {
        if (Bytes.Length > MaxRetainedBytes && lastUsed < Bytes.Length / 8)
        {
            Bytes = new byte[InitialBytes];
        }
    }
}
