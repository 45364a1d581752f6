using System.Globalization;
using System.Text;
using Barnabas.Protocol.Records;

namespace Barnabas.Conformance.Faults.Load;

/// <summary>A transaction of a <see cref="KeyedWriter"/>. Owned by that writer.</summary>
internal sealed class SentTransaction(long producerId, short epoch)
{
    public long ProducerId => producerId;

    public short Epoch => epoch;

    /// <summary>Whether the requested outcome is a commit.</summary>
    public bool Commits { get; set; }

    /// <summary>Whether a marker was requested and may therefore be in the log.</summary>
    public bool IsEnding { get; set; }

    /// <summary>Whether the marker was acknowledged.</summary>
    public bool IsEnded { get; set; }

    /// <summary>The offset of an acknowledged record after the marker, or -1 if there is none yet.</summary>
    public long NextOffset { get; set; } = -1;

    /// <summary>Whether the outcome is unknown because this transaction's marker or an earlier one may have been lost.</summary>
    public bool IsUncertain { get; set; }

    /// <summary>Whether the records must never be visible.</summary>
    public bool IsAborted => !IsUncertain && (!IsEnding || !Commits);

    /// <summary>Whether the records must be visible.</summary>
    public bool IsCommitted => !IsUncertain && IsEnded && Commits;
}

/// <summary>A keyed record or tombstone. Owned by the writer that sent it.</summary>
internal sealed class KeyedRecord(long number, int key, bool isTombstone, SentTransaction? transaction)
{
    public long Number => number;

    public int Key => key;

    public bool IsTombstone => isTombstone;

    public SentTransaction? Transaction => transaction;

    /// <summary>The acknowledged offset, or -1 if it is uncertain.</summary>
    public long Offset { get; set; } = -1;

    public byte[] KeyBytes => Encoding.ASCII.GetBytes(key.ToString(CultureInfo.InvariantCulture));

    /// <summary>The record number followed by padding whose length depends on the number.</summary>
    public OptionalBytes ValueBytes => isTombstone ? OptionalBytes.Null : Encoding.ASCII.GetBytes(CreateValue(number));

    public static string CreateValue(long number) => $"{number}:{new string('v', (int)(number % 97))}";
}
