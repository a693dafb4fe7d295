using System.Runtime.CompilerServices;

// Programs compiled against 0.4.0 look for these types in this assembly.
[assembly: TypeForwardedTo(typeof(ActorPhysics.Entities.EventNameAttribute))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Entities.IndexedAttribute))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Entities.IRequest<>))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Entities.MigrationStepAttribute))]
[assembly: TypeForwardedTo(typeof(ActorPhysics.Entities.OrderedIndexAttribute))]
