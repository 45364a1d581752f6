using System.Buffers;
using System.Text;
using Barnabas.App.Records;

namespace Barnabas.App.Output;

/// <summary>Says in one sentence what is wrong with a call of the program, and what was probably meant. Stateless.</summary>
internal static class WrongCall
{
    /// <summary>Writes the sentence where errors go; the exit code of the process.</summary>
    public static int Tell(string sentence)
    {
        // It may quote names that others gave.
        var shown = new ArrayBufferWriter<byte>();
        Terminal.Write(Encoding.UTF8.GetBytes(sentence), shown);
        Console.Error.WriteLine($"barnabas: {Encoding.UTF8.GetString(shown.WrittenSpan)}");
        return 1;
    }
}
