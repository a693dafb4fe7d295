using System.IO.Hashing;
using System.Text.Json;
using ActorPhysics.Machines;

namespace ActorPhysics.Nodes.Replicas.StateMachines.Results;

/// <summary>
/// One running hash for each member path of JSON results, so that a member which only one build has changes no other hash. The hashes are stored, so the way
/// they are computed must stay.
/// </summary>
internal sealed class MemberHashes(JsonMemberNames names)
{
    // Later paths count only between builds with the same result type.
    private const int MaxPaths = 128;
    private const int MaxDepth = 128;
    private const ulong Root = 0;
    private const ulong AnyKey = 1;

    private readonly List<uint> _paths = [];
    private readonly List<ulong> _hashes = [];

    public uint TypeFingerprint => names.Fingerprint;

    public int Count => _paths.Count;

    public (uint Path, ulong Hash) this[int index] => (_paths[index], _hashes[index]);

    public void Clear()
    {
        _paths.Clear();
        _hashes.Clear();
    }

    public void Add(ReadOnlySpan<byte> json)
    {
        if (json is not [(byte)'{' or (byte)'[', ..])
        {
            Mix(Root, JsonTokenType.None, json);
            return;
        }

        try
        {
            var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = MaxDepth });
            reader.Read();
            AddValue(ref reader, Root);
        }
        catch (JsonException)
        {
            Mix(Root, JsonTokenType.None, json);
        }
    }

    private void AddValue(ref Utf8JsonReader reader, ulong path)
    {
        Mix(path, reader.TokenType, reader.ValueSpan);
        if (reader.TokenType == JsonTokenType.StartObject)
        {
            AddObject(ref reader, path);
        }
        else if (reader.TokenType == JsonTokenType.StartArray)
        {
            while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                AddValue(ref reader, path);
            }

            Mix(path, JsonTokenType.EndArray, []);
        }
    }

    private void AddObject(ref Utf8JsonReader reader, ulong path)
    {
        // Derived types have paths of their own: a member may be new in one and old in another.
        ulong owner = path;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            ReadOnlySpan<byte> name = reader.ValueSpan;
            ulong hash = JsonMemberNames.HashOf(name);
            reader.Read();
            switch (names.KindOf(hash))
            {
                case JsonNameKind.Member:
                    AddValue(ref reader, Below(owner, hash));
                    break;
                case JsonNameKind.Discriminator:
                    owner = Below(owner, JsonMemberNames.HashOf(reader.ValueSpan));
                    AddValue(ref reader, path);
                    break;
                default:
                    Mix(path, JsonTokenType.PropertyName, name);
                    AddValue(ref reader, Below(owner, AnyKey));
                    break;
            }
        }
    }

    private static ulong Below(ulong path, ulong name) => unchecked((ulong.RotateLeft(path, 23) ^ name) * 0x9E37_79B1_85EB_CA87);

    private void Mix(ulong path, JsonTokenType token, ReadOnlySpan<byte> value)
    {
        uint id = (uint)(path >> 32);
        int at = _paths.IndexOf(id);
        if (at < 0 && Count < MaxPaths)
        {
            at = Count;
            _paths.Add(id);
            _hashes.Add(0);
        }

        if (at >= 0)
        {
            _hashes[at] = XxHash3.HashToUInt64(value, unchecked((long)_hashes[at] + (long)token));
        }
    }
}
