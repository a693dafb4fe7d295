using System.Runtime.CompilerServices;

// Programs compiled against 0.4.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(ActorPhysics.Wire.Machines.FormerNameAttribute))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Wire.Machines.RemovedMemberAttribute))]
