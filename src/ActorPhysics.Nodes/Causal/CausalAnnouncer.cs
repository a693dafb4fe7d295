using ActorPhysics.Core.ControlPlane;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Core.Time;
using ActorPhysics.Nodes.Replicas.ControlPlane;
using ActorPhysics.Protocol.ControlPlane;
using ActorPhysics.Protocol.Line;
using ActorPhysics.Wire.Causal;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.ControlPlane;
using ActorPhysics.Wire.Protobuf;
using ActorPhysics.Wire.Protos.Causal;
using ActorPhysics.Wire.Requests;
using Google.Protobuf;

namespace ActorPhysics.Nodes.Causal;

/// <summary>On the config leader's node: tells every node about the causal spaces, and removes the leaving members that have handed over.</summary>
internal sealed class CausalAnnouncer(NodeCore node)
{
    private const int SpacesPerMessage = 100;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private ulong _versions;
    private MonotonicTime _due;

    /// <summary>Versions only rise and no record is dropped, so a node whose sum is lower lacks something.</summary>
    public static ulong SumOfVersions(IEnumerable<CausalSpaceRecord> spaces) => spaces.Aggregate(0UL, (sum, space) => sum + space.Version);

    public void Tick()
    {
        if (node.Replicas.ActorOf(node.Options.Config.Group) is not { IsStopped: false, KeepsState: true, Role: LineRole.Leader } config
            || config.Machine<ConfigMachine>().State.CausalSpaces is not { IsEmpty: false } spaces)
        {
            return;
        }

        ulong versions = SumOfVersions(spaces.Values);
        if (versions == _versions && node.Loop.Now < _due)
        {
            return;
        }

        (_versions, _due) = (versions, node.Loop.Now + Interval);
        foreach (NodeId peer in node.Directory.Others.Append(node.Id))
        {
            Tell(peer, [], reply =>
            {
                foreach (CausalSpaceRecord[] some in reply.Versions == versions ? [] : spaces.Values.Chunk(SpacesPerMessage))
                {
                    Tell(peer, some);
                }

                foreach (CausalSpace left in reply.HandedOver.Where(left => spaces.Values.Any(space => space.Space.Value == left.Space && !space.IsDeleted)))
                {
                    Propose(new ChangeCausalMember(left.Name, peer, CausalMemberChange.Remove, left.Version));
                }
            });
        }
    }

    /// <summary>Any node may pass on a record: each one was committed.</summary>
    public void Tell(NodeId peer, CausalSpaceRecord[] spaces, Action<AnnounceReply>? answered = null)
    {
        var request = new CausalRequest { Announce = new Announce { Spaces = { spaces.Select(CausalCodec.ToMessage) } } };
        node.Requests.Ask(peer, default, RequestKind.Causal, request.ToByteArray(), 5 * Interval, answer =>
        {
            if (answer.IsDone && GeneratedMessages.TryParse(AnnounceReply.Parser, answer.Result.Span, out AnnounceReply? reply))
            {
                answered?.Invoke(reply);
            }
        });
    }

    private void Propose(ConfigCommand command)
    {
        var wrapped = new CommandView { Kind = CommandKind.User, Payload = ConfigCodec.Encode(command) };
        node.Requests.Ask(node.Id, node.Options.Config.Group, RequestKind.Command, ProtoEncoding.ToArray<CommandView.Encoder, CommandView>(wrapped), Interval, static _ => { });
    }
}
