using System.Text;
using System.Text.Json;
using ActorPhysics.Entities.Formats;
using ActorPhysics.Entities.Services;
using ActorPhysics.Entities.Types;
using ActorPhysics.Serialization.Json;
using ActorPhysics.Serialization.Stored;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests;

/// <summary>Text is stored as UTF-8, and whatever is compared keeps the bytes that System.Text.Json gives it, as in release 0.5.0.</summary>
public sealed class SpellingTests
{
    private static readonly string Long = string.Concat(Enumerable.Repeat("<я😀\"+\\u0041\n", 500));

    [Fact]
    public void Every_character_comes_back_from_both_short_spellings()
    {
        string all = Long + string.Concat(Enumerable.Range(0, 0x11000).Where(Rune.IsValid).Select(char.ConvertFromUtf32));
        ByteString escaped = Escaped(new { all, at = DateTimeOffset.UnixEpoch });

        ByteString compact = JsonEscapes.Compact(escaped);

        Assert.Equal(all, JsonElement.Parse(compact.Span).GetProperty("all").GetString());
        Assert.True(JsonEscapes.AreSame(compact.Span, escaped.Span));
        Assert.False(JsonEscapes.AreSame(Escaped("я").Span, "\"ю\""u8));
        Assert.Equal(escaped, JsonEscapes.Unpack(JsonEscapes.TryPack(escaped)!));
    }

    [Fact]
    public void Indexed_members_keep_their_escapes_in_a_large_state()
    {
        string text = string.Concat(Enumerable.Repeat(Long, 15));
        string stored = Stored.After<Page>(page => page.Text += "!", Stored.After<Page>(page => page.Text = text));

        byte[] state = Encoding.UTF8.GetBytes(stored);
        Assert.Contains("<я😀", stored, StringComparison.Ordinal);
        Assert.Equal(Escaped("Яна").ToByteArray(), Assert.Single(IndexValues.ValuesIn(state, "author"u8)));
        Assert.Equal(Escaped("<b>").ToByteArray(), Assert.Single(IndexValues.ValuesIn(state, "tags"u8)));
    }

    [Fact]
    public void A_state_that_fits_with_its_escapes_keeps_them() =>
        Assert.Contains(Escaped(Long).ToStringUtf8(), Stored.After<Page>(page => page.Text = Long), StringComparison.Ordinal);

    [Fact]
    public void A_handler_that_only_reads_leaves_either_spelling_alone()
    {
        ByteString escaped = Escaped(new { value = Long });
        foreach (string stored in new[] { escaped.ToStringUtf8(), JsonEscapes.Compact(escaped).ToStringUtf8() })
        {
            Assert.Equal(stored, Stored.After<Open<string>>(_ => { }, stored));
            Assert.Equal(stored, Stored.After<Open<JsonElement>>(_ => { }, stored));
        }

        Assert.False(ValueCodec.Of(typeof(Open<string>), JsonRole.State).Graph!.IsDistrusted);
    }

    [Fact]
    public void A_fingerprint_keeps_its_escapes() =>
        Assert.Equal(Escaped(new Prompt(Long)), ValueCodec.Of(typeof(Prompt), JsonRole.Request).EncodeCanonically(new Prompt(Long)));

    [Fact]
    public void A_packed_call_keeps_its_body_and_needs_a_version_that_unpacks_it()
    {
        var outcome = new Outcome { Sends = { new Send { Message = ServiceRequests.ToMessage("Prompt", new Prompt(Long)) } } };

        int needed = EntityRequests.VersionOf(new EntityRequest { Commit = new Commit { Outcomes = { outcome } } });
        Assert.Equal(Escaped(new Prompt(Long)), CallBodies.Of(outcome.Sends[0].Message));
        Assert.NotEqual(Escaped(new Prompt(Long)), outcome.Sends[0].Message.Json);
        Assert.Equal(new Prompt(Long), ServiceRequests.Read(typeof(Prompt), outcome.Sends[0].Message.Json.Memory));
        Assert.Equal(EntityVersions.Release06, needed);
    }

    [Fact]
    public void Half_a_pair_is_sent_as_its_escape_also_in_a_key_a_character_and_a_builder()
    {
        var request = new Halves(new(StringComparer.Ordinal) { ["k\ud83d"] = '\ude00' }, new StringBuilder("\ude00😀"));

        Message call = ServiceRequests.ToMessage("Halves", request);

        Assert.Equal("""{"map":{"k\uD83D":"\uDE00"},"text":"\uDE00\uD83D\uDE00"}""", CallBodies.Of(call).ToStringUtf8());
        Assert.Equal(request.Map, ((Halves)ServiceRequests.Read(typeof(Halves), call.Json.Memory)).Map);
    }

    private static ByteString Escaped(object value) => ByteString.CopyFrom(JsonSerializer.SerializeToUtf8Bytes(value, JsonSerializerOptions.Web));

    public sealed record Prompt(string Текст);

    public sealed record Halves(Dictionary<string, char> Map, StringBuilder Text);

    public sealed class Page
    {
        [Indexed]
        public string Author { get; set; } = "Яна";

        public string Text { get; set; } = "";

        [Indexed]
        public List<string> Tags { get; set; } = ["<b>"];
    }
}
