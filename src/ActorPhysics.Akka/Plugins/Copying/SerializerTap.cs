using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Serialization;
using ActorPhysics.Akka.Protos;
using Akka.Actor;
using Akka.Serialization;
using Akka.Util.Reflection;
using Google.Protobuf;
using AkkaSerialization = Akka.Serialization.Serialization;

namespace ActorPhysics.Akka.Plugins.Copying;

/// <summary>
/// Remembers which bytes each object was deserialized from, because other plugins hand out only objects. Once attached, it stands in front of the system's
/// serializers until its last user leaves; what they return is unchanged. Thread-safe.
/// </summary>
internal sealed class SerializerTap
{
    private static readonly ConditionalWeakTable<ActorSystem, SerializerTap> BySystem = [];

    /// <summary>The origin of an object that a serializer returns for different bytes, such as one marker for all obsolete events.</summary>
    private static readonly SerializedObject Ambiguous = new();

    [ThreadStatic]
    private static object? _lastDeserialized;

    private readonly ExtendedActorSystem _system;
    private readonly ConditionalWeakTable<object, SerializedObject> _origins = [];
    private readonly Lock _gate = new();
    private readonly Dictionary<AkkaSerialization, IDictionary<int, Serializer>> _attached = [];
    private int _users;

    private SerializerTap(ExtendedActorSystem system) => _system = system;

    public static SerializerTap Of(ActorSystem system) => BySystem.GetValue(system, each => new SerializerTap((ExtendedActorSystem)each));

    /// <summary><see cref="Leave"/> must follow.</summary>
    public void Enter()
    {
        lock (_gate)
        {
            _users++;
        }
    }

    /// <summary>Call it before each read: Akka makes all serializers anew whenever an extension adds its settings.</summary>
    public void Attach()
    {
        AkkaSerialization current = _system.Serialization;
        lock (_gate)
        {
            // Akka has no public way to get a serializer by its id. Without this field no origin is known, and the copy says so.
            if (!_attached.ContainsKey(current)
                && typeof(AkkaSerialization).GetField("_serializersById", BindingFlags.Instance | BindingFlags.NonPublic)?.GetValue(current)
                    is IDictionary<int, Serializer> byId)
            {
                _attached.Add(current, byId);
                ReplaceEach(byId, serializer => new Recorder(this, serializer));
            }
        }
    }

    public void Leave()
    {
        lock (_gate)
        {
            if (--_users > 0)
            {
                return;
            }

            foreach (IDictionary<int, Serializer> byId in _attached.Values)
            {
                ReplaceEach(byId, serializer => (serializer as Recorder)?.Inner ?? serializer);
            }

            _attached.Clear();
            _origins.Clear();
        }
    }

    /// <returns>Null if the object did not come from a serializer that was looked up by its id, or came from different bytes.</returns>
    public SerializedObject? OriginOf(object value) => _origins.TryGetValue(value, out SerializedObject? origin) && !ReferenceEquals(origin, Ambiguous) ? origin : null;

    // Only values are replaced, which does not disturb the dictionary's readers.
    private static void ReplaceEach(IDictionary<int, Serializer> byId, Func<Serializer, Serializer> replace)
    {
        foreach ((int id, Serializer serializer) in byId.ToArray())
        {
            byId[id] = replace(serializer);
        }
    }

    private void Note(object value, SerializedObject origin)
    {
        // A serializer that wraps another, as for encryption, returns that one's object. The outer bytes are the stored ones.
        bool wraps = ReferenceEquals(value, _lastDeserialized);
        _lastDeserialized = value;
        lock (_gate)
        {
            bool differs = _origins.TryGetValue(value, out SerializedObject? earlier) && (ReferenceEquals(earlier, Ambiguous) || (!wraps && !earlier.Equals(origin)));
            _origins.AddOrUpdate(value, differs ? Ambiguous : origin);
        }
    }

    private sealed class Recorder(SerializerTap tap, Serializer inner) : SerializerWithStringManifest(tap._system)
    {
        public Serializer Inner => inner;

        public override int Identifier => inner.Identifier;

        public override string Manifest(object o) => AkkaSerialization.ManifestFor(inner, o);

        public override byte[] ToBinary(object obj) => inner.ToBinary(obj);

        public override object? FromBinary(byte[] bytes, string manifest)
        {
            var origin = new SerializedObject { Serializer = Identifier, Manifest = manifest ?? "", Data = ByteString.CopyFrom(bytes ?? []) };
            _lastDeserialized = null;
            object? value = inner is SerializerWithStringManifest named ? named.FromBinary(bytes, manifest) : inner.FromBinary(bytes, TypeOf(origin.Manifest));
            if (value is not null)
            {
                tap.Note(value, origin);
            }

            return value;
        }

        private Type? TypeOf(string manifest)
        {
            try
            {
                return manifest.Length == 0 ? null : TypeCache.GetType(manifest);
            }
            catch (Exception missing)
            {
                throw new SerializationException($"The serializer {Identifier} needs the type '{manifest}', which cannot be loaded.", missing);
            }
        }
    }
}
