using System.Buffers;
using System.Text;

namespace Barnabas.App.Output;

/// <summary>Prints errors and warnings to standard error. Stateless.</summary>
internal static class ErrorOutput
{
    /// <summary>Prints a message with the program's prefix, and returns the exit code for an error.</summary>
    public static int Report(string message)
    {
        // The message may quote untrusted names.
        var escaped = new ArrayBufferWriter<byte>();
        Terminal.Write(Encoding.UTF8.GetBytes(message), escaped);
        Console.Error.WriteLine($"barnabas: {Encoding.UTF8.GetString(escaped.WrittenSpan)}");
        return 1;
    }
}
