using System.Text;
using Barnabas.Connect.Copying.Config;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.Copying;

public sealed class MirrorFileTests : IDisposable
{
    private const string Minimal = "name=dr\nsource.bootstrap.servers=127.0.0.1:1\ntarget.bootstrap.servers=127.0.0.1:2\n";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("utf-8", "\n")]
    [InlineData("utf-8", " \r\n")]
    [InlineData("utf-16", "\r\n")]
    public void File_is_read_as_editors_save_it(string encoding, string lineEnd)
    {
        var text = Minimal + "topics = orders, pay.*\ntopics.exclude=.*test\ngroups=.*\n# optional\nprefix=east.\n";
        var settings = Load(text.Replace("\n", lineEnd), Encoding.GetEncoding(encoding));
        Assert.Equal(("dr", "east.", "127.0.0.1:1"), (settings.Name, settings.Prefix, settings.Source["bootstrap.servers"]));
        Assert.Equal(["orders", "payments"], new[] { "orders", "Orders", "orders2", "payments", "paytest" }.Where(settings.Topics.IsMatch));
    }

    [Fact]
    public void Each_cluster_has_separate_credentials()
    {
        File.WriteAllText(_folder.At("east.password"), "sesame\r\n");
        var settings = Load(
            Minimal
                + """
                topics=a
                source.security.protocol=SASL_PLAINTEXT
                source.sasl.mechanism=SCRAM-SHA-512
                source.sasl.username=mirror
                source.sasl.password=${file:east.password}
                """
        );
        Assert.Equal("sesame", settings.Source["sasl.password"]);
        Assert.Equal(["bootstrap.servers"], settings.Target.Keys);
        Assert.True(settings.Groups.IsEmpty);
    }

    [Fact]
    public void Manual_lists_every_key()
    {
        var page = File.ReadAllText(Checkout.At("docs/operate/mirror-copy.md"));
        Assert.All(MirrorFile.Keys, key => Assert.Contains($"`{key}`", page));
    }

    [Theory]
    [InlineData("", "topics is missing or empty")]
    [InlineData("topics=,", "line 4: topics: the list is empty")]
    [InlineData("topics=*", "topics contains an invalid regular expression")]
    [InlineData("topics=orders payments", "orders payments cannot match a topic")]
    [InlineData("topics=a\ntopics.exclude='secret.*'", "line 5: topics.exclude: 'secret.*' cannot match a topic")]
    [InlineData("topics=a\ngroups=.* # all", "line 5: groups: .* # all cannot match a group")]
    [InlineData("topics=a\ngroups=\".*\"", "cannot match a group")]
    [InlineData("topic=orders", "did you mean topics?")]
    [InlineData("clusters=east, west", "this is a file for MirrorMaker 2")]
    [InlineData("topics=a\nsecurity.protocol=SSL", "did you mean source.security.protocol or target.security.protocol?")]
    [InlineData("topics=a\nsource.isolation.level=read_uncommitted", "the mirror controls this setting")]
    [InlineData("topics=a\ntarget.acks=1", "target.*")]
    [InlineData("topics=a\ntarget.sasl.password=${file:none}", "line 5: target.sasl.password: cannot read")]
    [InlineData("topics=a\nprefix=\"east.\"", "line 5: prefix: write ASCII letters")]
    public void Mistake_is_reported_with_its_place(string lines, string message) =>
        Assert.Contains(message, Assert.Throws<ConnectException>(() => Load(Minimal + lines)).Message);

    private MirrorSettings Load(string text, Encoding? encoding = null)
    {
        var path = _folder.At("dr.properties");
        File.WriteAllText(path, text, encoding ?? Encoding.ASCII);
        return MirrorFile.Load(path, _ => null);
    }
}
