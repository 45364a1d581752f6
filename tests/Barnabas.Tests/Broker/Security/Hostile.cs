using Barnabas.Tests.Messages;

namespace Barnabas.Tests.Broker.Security;

/// <summary>Bytes and texts as strangers send them, made of good ones by BARNABAS_SEED. Owned by its test.</summary>
internal sealed class Hostile
{
    private readonly Mutator _mutator;

    public Hostile() => _mutator = new Mutator(Random);

    public Random Random { get; } = new(TestSeed.Value);

    /// <summary>How many a test tries: BARNABAS_FUZZ_LOGINS, else what takes about a second.</summary>
    public static int Rounds(int quick) => TestSeed.Number("BARNABAS_FUZZ_LOGINS", quick);

    public T One<T>(IReadOnlyList<T> of) => of[Random.Next(of.Count)];

    /// <summary>One of them, spoiled; pieces of the others may be in it.</summary>
    public byte[] Spoil(IReadOnlyList<byte[]> good) => Spoil(One(good), One(good));

    public byte[] Spoil(byte[] good, byte[] other) => _mutator.Spoil(good, 0, other);

    /// <summary>As <see cref="Spoil(IReadOnlyList{byte[]})"/>, where marks like quotes and commas matter more than lengths.</summary>
    public string Spoil(IReadOnlyList<string> good, string marks)
    {
        var text = One(good);
        for (var times = 1 + Random.Next(4); times > 0; times--)
        {
            var (at, end) = (Random.Next(text.Length + 1), Random.Next(text.Length + 1));
            text = Random.Next(4) switch
            {
                0 => text[..at] + marks[Random.Next(marks.Length)] + text[at..],
                1 => at < end ? text[..at] + text[end..] : text[..at],
                2 => text[..at] + Part(One(good), at) + text[at..],
                _ => text[..at] + (char)Random.Next(0x300) + text[Math.Min(at + 1, text.Length)..],
            };
        }

        return text;
    }

    private static string Part(string of, int at) => of[Math.Min(at, of.Length)..];
}
