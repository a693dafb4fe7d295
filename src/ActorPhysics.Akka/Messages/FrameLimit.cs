using ActorPhysics.Akka.Configuration;
using Akka.Actor;

namespace ActorPhysics.Akka.Messages;

/// <summary>How large a message to another system may be. Akka.Remote drops a larger one without telling its sender.</summary>
internal sealed class FrameLimit(ActorSystem system)
{
    // Room for Akka's envelope with its two actor paths, and for our headers.
    private const int EnvelopeBytes = 2048;

    public int MaxBytes { get; } = PhysicsSettings.FrameBytesOf(system.Settings.Config) - EnvelopeBytes;

    public bool Fits(IActorRef receiver, int bytes) => bytes <= MaxBytes || receiver is not IActorRefScope { IsLocal: false };

    public string Refusal(int bytes) =>
        $"{bytes} bytes do not fit into a message to another system, which holds {MaxBytes}; raise akka.remote.dot-netty.tcp.maximum-frame-size on all nodes";
}
