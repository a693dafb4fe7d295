using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Client;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Space;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Hosting.Tests.Nodes;

/// <summary>Appends words to a text. Some words make its codec, its key extraction or its queries fail; the buggy build fails on two more.</summary>
internal sealed class WordList(bool isBuggy) : StateMachine<string, string, string, string>, IPartitioned<string, string>
{
    public const string Group = "groups = [ { id = 1, name = words, machine = words } ]";

    private string _text = "";

    public static StateMachineRegistry Register(bool isBuggy) =>
        StateMachineRegistry.WithBuiltIns().Add("words", () => new WordList(isBuggy), Codecs(isBuggy));

    public static MachineClient<string, string, string, string> Of(ActorPhysicsClient client) => new(client, new GroupId(1), Codecs(isBuggy: false));

    public static StateMachineCodecs<string, string, string, string> Codecs(bool isBuggy)
    {
        var codec = new Codec(isBuggy);
        return new(codec, codec, codec, codec);
    }

    public override string Apply(in ApplyContext context, string command)
    {
        // The state changes before the exception, so only a rebuild gets rid of the word.
        _text += command + ";";
        return isBuggy && command.StartsWith("poison", StringComparison.Ordinal) ? throw new InvalidOperationException("a bug in Apply") : _text;
    }

    public override string Query(string query) => query switch
    {
        "missing" => throw new KeyNotFoundException("no such word"),
        "huge" => throw new InsufficientMemoryException("too large an answer"),
        "poison" when isBuggy => throw new InvalidOperationException("a bug in Query"),
        _ => _text,
    };

    public override IStateCapture Capture() => StateCapture.Json(_text);

    public override void Restore(Stream snapshot) => _text = StateCapture.ReadJson<string>(snapshot);

    public SpaceKey? KeyOfCommand(string command) => command == "keyless" ? throw new FormatException("no key in it") : new SpaceKey([1]);

    public SpaceKey? KeyOfQuery(string query) => KeyOfCommand(query);

    public IStateCapture Partition(KeyRange range, ShardingKind kind) => throw new NotSupportedException();

    public void Absorb(Stream part) => throw new NotSupportedException();

    public SpaceKey? MiddleKey(KeyRange range) => null;

    private sealed class Codec(bool isBuggy) : ICommandCodec<string>
    {
        public void Encode(string value, IBufferWriter<byte> output) => output.Write(Encoding.UTF8.GetBytes(value));

        public bool TryDecode(ReadOnlySpan<byte> encoded, [MaybeNullWhen(false)] out string value, [NotNullWhen(false)] out string? refusal)
        {
            string word = Encoding.UTF8.GetString(encoded);
            value = word switch
            {
                "garbled" => throw new NotSupportedException("a bug in the codec"),
                "null" => null!,
                _ => word,
            };
            refusal = word == "unknown" || (isBuggy && word == "novel") ? "not a known word" : null;
            return refusal is null;
        }
    }
}
