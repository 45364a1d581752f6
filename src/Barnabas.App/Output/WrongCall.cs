using System.Buffers;
using System.Text;
using Barnabas.App.Records;

namespace Barnabas.App.Output;

/// <summary>Prints errors and warnings to standard error. Stateless.</summary>
internal static class WrongCall
{
    /// <summary>Prints a message with the program's prefix, and returns the exit code for an error.</summary>
    public static int Tell(string sentence)
    {
        // The message may quote untrusted names.
        var shown = new ArrayBufferWriter<byte>();
        Terminal.Write(Encoding.UTF8.GetBytes(sentence), shown);
        Console.Error.WriteLine($"barnabas: {Encoding.UTF8.GetString(shown.WrittenSpan)}");
        return 1;
    }
}
