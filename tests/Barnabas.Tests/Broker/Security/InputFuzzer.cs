using Barnabas.Tests.Messages;

namespace Barnabas.Tests.Broker.Security;

/// <summary>Mutates valid bytes and text into malformed input, seeded by BARNABAS_SEED. Owned by its test.</summary>
internal sealed class InputFuzzer
{
    private readonly Mutator _mutator;

    public InputFuzzer() => _mutator = new Mutator(Random);

    public Random Random { get; } = new(TestSeed.Value);

    /// <summary>Returns the number of fuzzing rounds: BARNABAS_FUZZ_LOGINS, or a default that takes about a second.</summary>
    public static int Rounds(int quick) => TestSeed.Number("BARNABAS_FUZZ_LOGINS", quick);

    public T Pick<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    /// <summary>Mutates one of the inputs, possibly with fragments of the others.</summary>
    public byte[] Mutate(IReadOnlyList<byte[]> valid) => Mutate(Pick(valid), Pick(valid));

    public byte[] Mutate(byte[] valid, byte[] other) => _mutator.Mutate(valid, 0, other);

    /// <summary>
    /// Like <see cref="Mutate(IReadOnlyList{byte[]})"/>, for text in which delimiters such as quotes and commas matter more than lengths.
    /// </summary>
    public string Mutate(IReadOnlyList<string> valid, string delimiters)
    {
        var text = Pick(valid);
        for (var times = 1 + Random.Next(4); times > 0; times--)
        {
            var (at, end) = (Random.Next(text.Length + 1), Random.Next(text.Length + 1));
            text = Random.Next(4) switch
            {
                0 => text[..at] + delimiters[Random.Next(delimiters.Length)] + text[at..],
                1 => at < end ? text[..at] + text[end..] : text[..at],
                2 => text[..at] + Suffix(Pick(valid), at) + text[at..],
                _ => text[..at] + (char)Random.Next(0x300) + text[Math.Min(at + 1, text.Length)..],
            };
        }

        return text;
    }

    private static string Suffix(string items, int at) => items[Math.Min(at, items.Length)..];
}
